package engine

import (
	"context"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"

	"berth/registrator/labels"
)

// imageSettings are the labels and variables that an image passes on to its containers.
type imageSettings struct {
	labels   map[string]string
	env      []string // see serviceVariables
	envNames []string // of all variables, in their order
}

// image returns the settings of an image, or nil if the engine does not show them.
func (e *Client) image(ctx context.Context, id string) (*imageSettings, error) {
	if image, known := e.images.get(id); known {
		return image, nil
	}
	in, err := e.cli.ImageInspect(ctx, id)
	if e.transient(ctx, id, err) {
		return nil, err
	}
	if err != nil || in.Config == nil {
		return nil, nil
	}
	image := &imageSettings{in.Config.Labels, serviceVariables(in.Config.Env), envNames(in.Config.Env)}
	e.images.put(id, image)
	return image, nil
}

// addInherited notes which keys of c come from its image. Without the image, all count as the owner's.
func (e *Client) addInherited(ctx context.Context, c *Container, in *container.InspectResponse) error {
	hasKeys := len(c.Env) > 0
	for name := range c.Labels {
		hasKeys = hasKeys || strings.HasPrefix(name, labels.KeyPrefix)
	}
	if !hasKeys {
		return nil
	}
	image, err := e.image(ctx, in.Image)
	if image == nil {
		return err
	}
	c.ImageLabels, c.ImageEnv = image.labels, map[string]bool{}
	repeated := image.repeatedIn(in.Config.Env)
	for _, variable := range image.env {
		name, _, _ := strings.Cut(variable, "=")
		c.ImageEnv[variable] = !repeated[name] || e.podman.Load() // Podman keeps no order
	}
	return nil
}

// repeatedIn returns the names of those of the image's variables that a container's owner has set too, if only to the
// same value. Docker appends the image's variables to the owner's, so these are out of the image's order.
func (image *imageSettings) repeatedIn(env []string) map[string]bool {
	position := map[string]int{}
	for i, name := range slices.Backward(envNames(env)) {
		position[name] = i
	}
	repeated, last := map[string]bool{}, 0
	for _, name := range image.envNames {
		repeated[name] = position[name] < last
		last = max(last, position[name])
	}
	return repeated
}

func envNames(env []string) []string {
	names := make([]string, len(env))
	for i, variable := range env {
		name, _, _ := strings.Cut(variable, "=")
		names[i] = strings.Clone(name) // does not keep the value in memory
	}
	return names
}
