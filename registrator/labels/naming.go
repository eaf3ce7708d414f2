package labels

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"berth"
	"berth/internal/text/servicename"
)

const maxNamedPorts = 8

// namingModes find out what a container lacks beside a name. Their labels are only tried, and not suggested, since
// other hosts would not reach the addresses that they register.
var namingModes = []struct{ label, note string }{
	{"", ""},
	{"SERVICE_ADDRESS_MODE=internal", "Also publish its port, on the host's private address."},
	{"SERVICE_PORTLESS=true", "Also publish a port, on the host's private address."},
}

// naming returns the labels that would register a container without a name. read tries them out.
func (b *builder) naming(read func(*Container) Result) *berth.Naming {
	service, project := b.c.composeService()
	name := cmp.Or(b.c.Labels[labelSwarmService], service, b.c.Name)
	n := b.tryName(name, read)
	if service == "" || project == "" {
		return n
	}
	qualified := b.tryName(project+"-"+name, read)
	n.Project, qualified.Project = project, project
	if len(n.Labels) == 0 { // the short name may be forbidden
		return qualified
	}
	if len(qualified.Labels) > 0 {
		n.Qualified = qualified
	}
	return n
}

func (b *builder) tryName(name string, read func(*Container) Result) *berth.Naming {
	n := &berth.Naming{Name: servicename.Label(cut(name, maxNameBytes-len("-65535")))}
	if b.net.kind() == "host" && len(b.c.Exposed) == 0 {
		n.Note = "Add the label SERVICE_<port>_NAME=" + n.Name + ", with the port on which it listens."
		return n
	}
	for _, mode := range namingModes {
		trial := *b.c
		trial.Labels = map[string]string{}
		maps.Copy(trial.Labels, b.c.Labels)
		trial.Labels["SERVICE_NAME"] = n.Name
		for _, p := range b.c.Exposed[:min(len(b.c.Exposed), maxNamedPorts)] { // the host's network has only named ports
			trial.Labels[fmt.Sprintf("SERVICE_%d_NAME", p.Number)] = n.Name
		}
		if key, value, ok := strings.Cut(mode.label, "="); ok {
			trial.Labels[key] = value
		}
		result := read(&trial)
		if len(result.Instances) > 0 {
			n.Labels, n.Note = nameLabels(n.Name, result), mode.note
			break
		}
		n.Note = "A name is not enough: " + cmp.Or(result.Detail, result.Reason) + "."
	}
	return n
}

// nameLabels returns a label for each port that the trial has registered. Each also works without the others.
func nameLabels(name string, trial Result) (labels []string) {
	var ports []int
	for _, in := range trial.Instances {
		ports = append(ports, in.port.Number)
	}
	switch ports = slices.Compact(ports); {
	case len(trial.Ports) == 1:
		return []string{"SERVICE_NAME=" + name}
	case len(ports) == 1:
		return []string{fmt.Sprintf("SERVICE_%d_NAME=%s", ports[0], name)}
	}
	for _, port := range ports[:min(len(ports), maxNamedPorts)] {
		labels = append(labels, fmt.Sprintf("SERVICE_%d_NAME=%s-%[1]d", port, name))
	}
	return labels
}

// SharedComposeNames returns the names of the services that several Compose projects have.
func SharedComposeNames(containers []*Container) map[string]bool {
	first, shared := map[string]string{}, map[string]bool{}
	for _, c := range containers {
		service, project := c.composeService()
		name := servicename.Label(service)
		first[name] = cmp.Or(first[name], project)
		shared[name] = shared[name] || first[name] != project
	}
	return shared
}
