package engine

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"

	"berth/registrator/labels"
)

const composePrefix = "com.docker.compose."

// dropImageProject removes Compose's labels from a container that has them only from its image.
// Compose v2 puts project and service into the images that it builds; docker commit keeps all.
func (e *Client) dropImageProject(ctx context.Context, c *Container, imageID string) error {
	label := c.ComposeLabel
	if label("service") == "" || label("image") == imageID && imageID != "" {
		return nil
	}
	img, err := e.image(ctx, imageID)
	if err != nil {
		return err
	}
	// Without the image, go by the labels that Compose gives to containers and not to builds.
	inherited := label("version") != "" && label("config-hash")+label("container-number") == ""
	if img != nil {
		inherited = true
		for name, value := range c.Labels {
			if strings.HasPrefix(name, composePrefix) && img.labels[name] != value {
				inherited = false
			}
		}
	}
	if inherited {
		c.Labels = maps.Clone(c.Labels) // templates see the inspect as it was
		maps.DeleteFunc(c.Labels, func(name, _ string) bool {
			return strings.HasPrefix(name, composePrefix)
		})
	}
	return nil
}

// addRegular finds a regular container of a one-off's service, running or not. What the two have
// in common is from the Compose file, the rest from the command line.
func (e *Client) addRegular(ctx context.Context, c *Container) error {
	same := filters.NewArgs(filters.Arg("label", composePrefix+"oneoff=False"))
	for _, name := range []string{composePrefix + "project", composePrefix + "service"} {
		same.Add("label", name+"="+c.Labels[name])
	}
	list, err := e.cli.ContainerList(ctx, container.ListOptions{All: true, Filters: same})
	if err != nil {
		return err
	}
	for i := range list {
		other, err := e.inspect(ctx, list[i].ID)
		switch {
		case errors.Is(err, ErrGone):
		case err != nil:
			return err
		case same.MatchKVList("label", other.Labels): // and not only its image
			other.Inspect = nil
			c.Regular = &other.Container
			return nil
		}
	}
	return nil
}

// dockerNames returns the names that Docker answers for a container, and those that its links give to others. Names that
// begin with its ID are left out: they cannot be a service's, and each recreation brings new ones.
func dockerNames(in *container.InspectResponse) (aliases, links []string) {
	aliases = []string{strings.TrimPrefix(in.Name, "/")}
	if in.HostConfig != nil && !in.HostConfig.NetworkMode.IsHost() { // there it is the host's
		aliases = append(aliases, in.Config.Hostname)
	}
	if in.NetworkSettings != nil {
		for _, endpoint := range in.NetworkSettings.Networks {
			if endpoint == nil {
				continue
			}
			aliases = append(aliases, endpoint.Aliases...)
			for _, link := range endpoint.Links { // container:alias
				links = append(links, link[strings.LastIndexAny(link, ":/")+1:])
			}
		}
	}
	fromID := func(name string) bool { return strings.HasPrefix(name, labels.ShortID(in.ID)) }
	return slices.DeleteFunc(aliases, fromID), links
}

// ComposeLabel returns the value of one of Compose's labels, such as project or service.
func (c *Container) ComposeLabel(name string) string { return c.Labels[composePrefix+name] }

// InProject reports whether the event's container has the label of a Compose project.
func (ev *Event) InProject() bool { return ev.Attrs[composePrefix+"project"] != "" }
