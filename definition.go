package berth

import (
	"cmp"
	"fmt"
)

// ServiceDefinition is a service instance that a container, a configuration file or a client wants to have
// registered on this host, with its checks.
type ServiceDefinition struct {
	Kind              string                    `key:"kind" doc:"empty for plain services" json:",omitempty"`
	ID                string                    `key:"id" doc:"ID, unique on the node; empty is the name" json:",omitempty"`
	Name              string                    `key:"name" doc:"name of the service"`
	Tags              []string                  `key:"tags" doc:"tags" json:",omitempty"`
	Address           string                    `key:"address" doc:"address of the instance; empty is the node's" json:",omitempty"`
	TaggedAddresses   map[string]ServiceAddress `key:"tagged_addresses" doc:"address and port by tag" json:",omitempty"`
	Meta              map[string]string         `key:"meta" doc:"metadata" json:",omitempty"`
	Port              int                       `key:"port" doc:"port" json:",omitempty"`
	SocketPath        string                    `key:"socket_path" doc:"unix socket instead of address and port" json:",omitempty"`
	Weights           *Weights                  `key:"weights" doc:"SRV weights: passing and warning" json:",omitempty"`
	EnableTagOverride bool                      `key:"enable_tag_override" doc:"others may change the tags in the catalog" json:",omitempty"`
	Token             string                    `key:"token" secret:"yes" doc:"ignored: definitions in files need no token" json:",omitempty"`
	Check             *CheckDefinition          `key:"check" doc:"one check of the instance" json:",omitempty"`
	Checks            []*CheckDefinition        `key:"checks" doc:"checks of the instance" json:",omitempty"`

	Ports []ServicePort `key:"ports" remedy:"write port, and a service of its own for each further port" doc:"each has name, port and default; only the default is kept" json:",omitempty"`

	// Hosts has an effect only in the daemon, which knows the allowed domains and the names' owners.
	Hosts []string `key:"hosts" list:"commas" doc:"names in your own domains, as in SERVICE_HOSTS" json:",omitempty"`
}

// ServicePort is a named port, as in Consul 1.22. The default one becomes the Port of the instance.
type ServicePort struct {
	Name    string `key:"name" doc:"name of the port"`
	Port    int    `key:"port" doc:"port"`
	Default bool   `key:"default" doc:"use this port; exactly one has it"`
}

// AllChecks returns Check and Checks in one list.
func (d *ServiceDefinition) AllChecks() []*CheckDefinition {
	if d.Check == nil {
		return d.Checks
	}
	return append([]*CheckDefinition{d.Check}, d.Checks...)
}

// CheckIDs returns the IDs that the agent gives to AllChecks.
func (d *ServiceDefinition) CheckIDs() []string {
	all := d.AllChecks()
	ids := make([]string, len(all))
	for i, c := range all {
		switch {
		case c.ID != "":
			ids[i] = c.ID
		case len(all) == 1:
			ids[i] = "service:" + cmp.Or(d.ID, d.Name)
		default:
			ids[i] = fmt.Sprintf("service:%s:%d", cmp.Or(d.ID, d.Name), i+1)
		}
	}
	return ids
}

// Sources of desired services.
const (
	SourceDocker = "docker"
	SourceConfig = "config"
	SourceAPI    = "api"
)

// ContainerReport says what is registered of a container, or why nothing is.
type ContainerReport struct {
	Container string // full ID
	Name      string
	Image     string
	State     string // running, paused, restarting, exited ..., from the engine
	Health    string `json:",omitempty"`
	Network   string `json:",omitempty"` // network of the registered address, and why it was chosen
	Reason    string `json:",omitempty"` // code for why nothing is registered
	Detail    string `json:",omitempty"`
	Ports     []PortReport
	Dropped   []string `json:",omitempty"` // labels and variables that were ignored, each with the reason
	Hints     []string `json:",omitempty"` // what may surprise: misspelt labels, changed names, maintenance
	Checks    []string `json:",omitempty"`
	Named     []string `json:",omitempty"` // the service names that its labels or variables ask for
	Misspelt  []string `json:",omitempty"` // those of Hints that are about a misspelt key
	Meant     []string `json:",omitempty"` // the service names in keys that are misspelt
	Unusable  []string `json:",omitempty"` // those of Hints that are about a setting without effect

	Exported       []string `json:",omitempty"` // names of the variables that have become metadata
	PassedOver     []string `json:",omitempty"` // names of the variables that consul.strict_env leaves to its program
	HealthInterval Duration `json:",omitempty"` // of its HEALTHCHECK
	Advice

	Naming *Naming `json:",omitempty"` // for a container that is left out because it has no name
}

// Naming says which labels would register a container.
type Naming struct {
	Name    string   // of the service; with several ports, each gets its number appended
	Project string   `json:",omitempty"` // of Compose
	Labels  []string `json:",omitempty"` // KEY=VALUE; none if a name and a published port are not enough
	Note    string   `json:",omitempty"` // what else it needs, or what may surprise

	Qualified *Naming `json:",omitempty"` // the same with Project before the name, for when others use Name
}

// Advice tells people what a reason code means and what to do. It is empty without a reason.
type Advice struct {
	Title     string `json:",omitempty"` // "The port is not published"
	Remedy    string `json:",omitempty"` // one or two sentences
	Try       string `json:",omitempty"` // what to type or paste
	OnPurpose bool   `json:",omitempty"` // nothing to repair: a key or an option leaves the container out, or it does not run
}

// PortReport says what is registered of a container's port, or why nothing is.
type PortReport struct {
	Port      string            // "8080/tcp"
	ServiceID string            `json:",omitempty"`
	Service   string            `json:",omitempty"`
	Address   string            `json:",omitempty"` // host:port as registered
	Ways      []string          `json:",omitempty"` // who gets which address, if that depends on the client's network
	Names     []string          `json:",omitempty"` // further DNS names; an agent's registrator has them as in MetaNames
	Tags      []string          `json:",omitempty"`
	Status    string            `json:",omitempty"`
	Checks    []string          `json:",omitempty"`
	Reason    string            `json:",omitempty"` // code for why the port is not registered
	Detail    string            `json:",omitempty"`
	From      map[string]string `json:",omitempty"` // the label or variable that has set each field
	Advice
}
