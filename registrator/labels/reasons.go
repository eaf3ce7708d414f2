package labels

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"berth"
)

// Reason codes: why a container or a port of it is not registered. Those with a capital letter are found out by the
// registrator and the agent.
const (
	reasonNoPorts      = "no-ports"
	reasonNotPublished = "not-published"
	reasonIgnored      = "ignored-by-key"
	reasonExplicit     = "explicit-no-name"
	reasonConstraint   = "constraint"
	reasonLoopback     = "loopback-only"
	reasonNoAddress    = "no-address"
	reasonRootless     = "rootless"
	reasonSwarm        = "swarm"
	reasonStarting     = "starting"
	reasonBadID        = "bad-id"
	reasonName         = "name-not-allowed"
	reasonOneOff       = "oneoff"
	reasonPod          = "pod"
	reasonKubernetes   = "k8s"
	reasonNomad        = "nomad"
	reasonTooMuch      = "too-much"

	// ReasonHostUnknown is found out here, and the registrator also logs it.
	ReasonHostUnknown = "host-unknown"

	ReasonNotRunning = "not-running"
	ReasonFlapping   = "flapping"
	ReasonDuplicate  = "duplicate-id"
	ReasonHandover   = "handover"
	ReasonReplaced   = "replaced"
	ReasonError      = "error"

	ReasonDeregistered = "deregistered"
	ReasonIDTaken      = "id-taken"
	ReasonRefused      = "refused"
)

// tryPublishing publishes as docs/calling.md does: a fixed port, on the host's private address.
const tryPublishing = "docker run -p ${PRIVATE_IP:?}:{number}:{port} ..."

const useOwnAddress = "If all clients are on this host or in the container's network, " +
	"SERVICE_ADDRESS_MODE=internal registers the container's own address instead."

// advices has the advice for each reason code. Try has {name} for the container, {port} for the port, and {number} for
// the port without its protocol.
var advices = map[string]berth.Advice{
	reasonNoPorts: {Title: "The container has no port", Try: tryPublishing,
		Remedy: ignoreWorker + "Otherwise publish the port on which the program listens. " +
			"To register a container without a port, set SERVICE_PORTLESS=true."},
	reasonNotPublished: {Title: "The port is not published", Try: tryPublishing,
		Remedy: "Other hosts cannot reach the port. Publish it on the host's private address. " + useOwnAddress},
	reasonLoopback: {Title: "The port is published on this host only", Try: tryPublishing,
		Remedy: "Other hosts cannot reach a loopback address such as 127.0.0.1. Publish the port on the host's private " +
			"address, which `berth members` shows."},
	reasonNoAddress: {Title: "No address that others can reach",
		Remedy: "Give the service an address with SERVICE_IP, or give the host one with advertise_addr."},
	ReasonHostUnknown: {Title: "berth does not know the host's address",
		Remedy: "Run berth's container with host networking, or give it the host's address: " +
			"-ip for berth registrator, -advertise or -docker-ip for berth agent."},
	reasonRootless: {Title: "Nothing outside a rootless engine reaches the container's address",
		Try:    tryPublishing,
		Remedy: "Publish the port, and register that with SERVICE_ADDRESS_MODE=published and without SERVICE_IP."},
	reasonSwarm: {Title: "The engine does not tell the task's published port",
		Remedy: "Publish the port with mode=host, which every node shows, or set SERVICE_IP=host, " +
			"SERVICE_PORTS to the container's port and SERVICE_PORT to the published one."},
	reasonStarting: {OnPurpose: true, Title: "The Swarm task is starting",
		Remedy: "The service is registered when the task is healthy."},
	reasonBadID: {Title: "The service ID is not allowed",
		Remedy: "Remove SERVICE_ID, because the default ID is always valid, or choose another one."},
	reasonName: {Title: "The service may not have this name",
		Remedy: "Choose another SERVICE_NAME. The option registrator.allow_names says which names are allowed, and consul is the cluster's own."},
	reasonTooMuch: {Title: "The container asks for too much",
		Remedy: "Give the container fewer keys, ports, tags or metadata: 256 keys and 1 MiB are the limits."},

	ReasonFlapping: {Title: "The container restarts again and again", Try: "docker logs --tail 50 {name}",
		Remedy: "The service is registered when the container stays up. The log of the container says why it ends."},
	ReasonDuplicate: {Title: "Another container has the same service ID",
		Remedy: "Remove SERVICE_ID, because the default ID is unique, or give each container an ID of its own."},
	ReasonError: {Title: "The container could not be read", Try: "docker inspect {name}",
		Remedy: "The engine gives no details about the container, or one of its labels is broken. The agent's log says more."},
	ReasonDeregistered: {Title: "The service was deregistered", Try: "docker restart {name}",
		Remedy: "The API or a critical check removed the service. It comes back when the check passes or the container starts again."},
	ReasonIDTaken: {Title: "Another service has the same ID",
		Remedy: "The API or a configuration file registered this ID. Give one of the two services another ID."},
	ReasonRefused: {Title: "The catalog refuses the service",
		Remedy: "Change the value that the answer names. If a right is missing, give it to the agent's token."},

	reasonIgnored: {OnPurpose: true, Title: "Left out by SERVICE_IGNORE",
		Remedy: "To register the container, remove the key."},
	reasonExplicit: {OnPurpose: true, Title: "Left out because it has no SERVICE_NAME", Try: "SERVICE_NAME={name}",
		Remedy: "With the option registrator.explicit, only ports with a name are registered. To register the port, give it a name."},
	reasonConstraint: {OnPurpose: true, Title: "Left out by the option registrator.constraint",
		Remedy: "To register the container, change the option, or the labels that it looks at."},
	reasonOneOff: {OnPurpose: true, Title: "Started by docker compose run",
		Remedy: "To register it, run it with -l SERVICE_ONEOFF=true."},
	reasonPod: {OnPurpose: true, Title: "Not the service of its pod",
		Remedy: "The containers of a pod share its ports. To register this one, give it a SERVICE_<port>_NAME."},
	reasonKubernetes: {OnPurpose: true, Title: "Belongs to Kubernetes",
		Remedy: "Kubernetes registers its containers itself. The option registrator.kubernetes registers them here, too."},
	reasonNomad: {OnPurpose: true, Title: "Belongs to Nomad",
		Remedy: "Nomad registers its containers itself. Those with a SERVICE_NAME are registered here, too."},
	ReasonHandover: {OnPurpose: true, Title: "The container waits for its service ID",
		Remedy: "It gets the ID when it is healthy. Keep the old container running until then."},
	ReasonReplaced: {OnPurpose: true, Title: "Another container has taken over its service ID",
		Remedy: "If that was a deploy, stop this container. Otherwise give each container an ID of its own."},
	ReasonNotRunning: {OnPurpose: true, Title: "The container does not run", Try: "docker start {name}",
		Remedy: "The service is registered when the container runs."},
}

// afterMisspelling are the reasons that a misspelt name key can cause.
var afterMisspelling = []string{reasonNoPorts, reasonNotPublished, reasonExplicit}

// Advise completes a report: each reason code gets its advice, unless Read has given one. When no port is registered, the
// container gets the reason of its ports.
func Advise(r *berth.ContainerReport) {
	registered := func(p berth.PortReport) bool { return p.Reason == "" }
	if r.Reason == "" && len(r.Ports) > 0 && !slices.ContainsFunc(r.Ports, registered) {
		var detail string
		r.Reason, detail = mainReason(r.Ports)
		r.Detail = strings.Trim(detail+"; "+r.Detail, "; ")
	}
	name := cmp.Or(strings.TrimPrefix(r.Name, "/"), ShortID(r.Container))
	var main berth.Advice
	for i := range r.Ports {
		p := &r.Ports[i]
		if p.Title == "" {
			p.Advice = advice(p.Reason, name, p.Port)
		}
		if p.Reason == r.Reason && (main.Title == "" || main.OnPurpose && !p.OnPurpose) {
			main = p.Advice
		}
	}
	r.Advice = cmp.Or(main, advice(r.Reason, name, ""))
	if r.Reason != reasonExplicit {
		r.Naming = nil
	} else if r.Naming != nil && r.Naming.Project != "" { // all replicas get the same label
		r.Try = advice(r.Reason, r.Naming.Name, "").Try
	}
	lacksName := len(r.Named) == 0 || r.Reason == reasonExplicit
	if len(r.Misspelt) > 0 && lacksName && slices.Contains(afterMisspelling, r.Reason) {
		r.Advice = berth.Advice{Title: "A label is misspelt", Remedy: "Correct the label, and create the container again."}
	}
}

// taskSuffix follows the service in the name of a Swarm task's container: its slot or node, and its ID.
var taskSuffix = regexp.MustCompile(`\.[0-9a-z]+\.[0-9a-z]{25}$`)

func advice(reason, name, port string) berth.Advice {
	if reason == reasonExplicit { // all tasks get the same label
		name = taskSuffix.ReplaceAllString(name, "")
	}
	a := advices[reason]
	if a.Try == "" { // as for each port that is registered
		return a
	}
	port = strings.TrimSuffix(port, "/tcp")
	if port == "" || port == "0" {
		port = "8080" // an example
	}
	number, _, _ := strings.Cut(port, "/")
	a.Try = strings.NewReplacer("{name}", name, "{port}", port, "{number}", number).Replace(a.Try)
	return a
}
