package serviceurl

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"berth"
)

var (
	// defaultID matches the ID that the registrator gives an instance: node:container:port.
	defaultID = regexp.MustCompile(`^[^:]+:[^:]+:(\d{1,5})(:|$)`)
	imageName = regexp.MustCompile(`^\w[\w./:@-]*$`)
)

// compose returns a Compose file that registers one more instance like those of a service, if labels can do that.
func compose(entries []*berth.HealthEntry, bridges *berth.Bridges) []Snippet {
	isContainer := func(e *berth.HealthEntry) bool { return e.Service.Meta[berth.MetaContainer] != "" }
	model := entries[max(0, slices.IndexFunc(entries, isContainer))].Service
	if model.Port == 0 || model.Name == berth.ConsulServiceName || !ordinaryName.MatchString(model.Name) {
		return nil
	}
	note := "To add an instance, save this as compose.yaml in a new directory, and run docker compose up. " +
		"Add the command, variables and volumes that the image needs."
	image := model.Meta[berth.MetaImage]
	if !imageName.MatchString(image) {
		image, note = "your-image", note+" Put in your image."
	}
	port, known := containerPort(model)
	if !known {
		note += fmt.Sprintf(" It assumes that the program in the container listens on port %d.", port)
	}
	inside, key := strconv.Itoa(port), fmt.Sprintf("SERVICE_%d_", port)
	labels := []string{fmt.Sprintf("%sNAME: %q", key, model.Name)}
	if proto := protocol(model); proto == "udp" || proto == "sctp" {
		inside += "/" + proto
	} else {
		labels = append(labels, key+`CHECK_TCP: "true"`)
	}
	var ports, network string
	switch {
	case isOwnAddress(model, model.Address):
		ports = fmt.Sprintf(`expose: ["%s"]`, inside)
		labels = append(labels, "SERVICE_ADDRESS_MODE: internal")
		if network = composeNetwork(model, bridges); network == "" {
			note += " It registers the container's own address, so add the network that its clients and berth reach."
		}
	default:
		binding, advice := publishLike(model, inside)
		ports, note = fmt.Sprintf(`ports: ["%s"]`, binding), note+advice
	}
	text := fmt.Sprintf("services:\n  %q:\n    image: %q\n    %s\n    labels:\n      %s",
		strings.ToLower(model.Name), image, ports, strings.Join(labels, "\n      "))
	return []Snippet{{Program: "Compose", Text: text + network, Note: note}}
}

// publishLike returns an entry of ports that publishes the container's port inside as s does, and what the user must
// do for it.
func publishLike(s *berth.ServiceInstance, inside string) (binding, advice string) {
	binding = ":" + inside
	if s.Port == listenPort(s) { // otherwise, as in berth.Way.NoPort, Docker has chosen the host's port
		binding, advice = fmt.Sprint(s.Port, binding), fmt.Sprintf(" Port %d must be free on that host.", s.Port)
	}
	if isLoopback(s.Address) { // the agent has no private address, and would not register a port on loopback
		return strings.TrimPrefix(binding, ":"), advice
	}
	return "${PRIVATE_IP:?}:" + binding,
		" On each host, put PRIVATE_IP into the file .env beside it, with berth address -env." + advice
}

// composeNetwork returns the lines that join the network of an instance's address, if this host has that network.
func composeNetwork(s *berth.ServiceInstance, bridges *berth.Bridges) string {
	if bridges == nil {
		return ""
	}
	for _, bridge := range bridges.List {
		switch {
		case s.TaggedAddresses[berth.NetworkTag(bridge.ID)].Address != s.Address:
		case bridge.Name == "bridge": // Compose cannot use Docker's default network as an external one
			return "\n    network_mode: bridge"
		default:
			return fmt.Sprintf("\nnetworks:\n  default: {name: %q, external: true}", bridge.Name)
		}
	}
	return ""
}

// containerPort returns the port that labels name. An instance that is published under another fixed number has no
// address in its networks, but usually has the port in its ID.
func containerPort(s *berth.ServiceInstance) (port int, known bool) {
	if len(networks(s)) > 0 {
		return listenPort(s), true
	}
	text := s.Meta[berth.MetaPort]
	if m := defaultID.FindStringSubmatch(s.ID); m != nil {
		text = cmp.Or(text, m[1])
	}
	if port, err := strconv.Atoi(text); err == nil && port > 0 {
		return port, true
	}
	return s.Port, false
}
