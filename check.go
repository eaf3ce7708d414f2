package berth

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// CheckDefinition describes a health check that an agent runs or receives. CheckTarget.Kind tells which
// kind it is.
type CheckDefinition struct {
	ID        string `key:"id" doc:"ID, unique on the node; empty is the name" json:",omitempty"` // empty: service:<service id>[:<n>] or the name
	Name      string `key:"name" doc:"name of the check" json:",omitempty"`
	Notes     string `key:"notes" doc:"free text" json:",omitempty"`
	ServiceID string `key:"service_id" doc:"service that the check belongs to" json:",omitempty"`
	Token     string `key:"token" secret:"yes" doc:"ignored: definitions in files need no token" json:",omitempty"`
	Status    string `key:"status" case:"lower" doc:"initial status; empty is critical" json:",omitempty"`
	Output    string `json:",omitempty"`

	// Passive: the agent does not run the check; its source sets Status and Output.
	Passive bool `json:",omitempty"`
	// Type is the kind that clients see for a passive check, such as "docker".
	Type string `json:",omitempty"`
	// Until and By are those of Check. The agent sets them, for a maintenance.
	Until int64  `json:",omitempty"`
	By    string `json:",omitempty"`
	// Container is the ID of the container that is in maintenance. The agent sets it too.
	Container string `json:",omitempty"`
	// ForeignTargets lets a check connect to other addresses than the one in its definition.
	ForeignTargets bool `json:",omitempty"`
	// StayOnHost keeps an HTTP check from following a redirect to another host.
	StayOnHost bool `json:",omitempty"`
	// Backend is the container's own address behind the published port of a TCP check.
	Backend string `json:",omitempty"`
	// Resolved has the addresses of the host names that the check does not look up. The agent sets it.
	Resolved map[string]string `json:"-"`
	// AcceptName is what the check's source calls AcceptStatus, for the output after a 401 or 403. The agent sets it.
	AcceptName string `json:"-"`

	CheckTarget

	// AcceptStatus is not part of CheckTarget, because the catalog stores that.
	AcceptStatus StatusList `key:"accept_status" list:"commas" doc:"HTTP statuses that pass besides 2xx, such as 401, 401-403 or 3xx" json:",omitempty"`

	SuccessBeforePassing   int `key:"success_before_passing" doc:"consecutive successes before passing" json:",omitempty"`
	FailuresBeforeWarning  int `key:"failures_before_warning" doc:"consecutive failures before warning" json:",omitempty"`
	FailuresBeforeCritical int `key:"failures_before_critical" doc:"consecutive failures before critical" json:",omitempty"`
}

// noReason ends the notes of a maintenance for which no reason was given, as in Consul.
const noReason = "This is a default message."

// Reason is why somebody asked for a maintenance; "" when that was not said.
func (c *Check) Reason() string {
	if strings.HasSuffix(c.Notes, noReason) {
		return ""
	}
	return c.Notes
}

// OutputTimedOut begins the output of a check that had passed and has only timed out since.
const OutputTimedOut = "Stopped answering: "

// TimedOut reports whether the check is critical for no other reason than timeouts after a pass.
func (c *Check) TimedOut() bool {
	return c.Status == StatusCritical && strings.HasPrefix(c.Output, OutputTimedOut)
}

// OutputStopping is the whole output of the checks that report a container's state, from its stop signal to its exit, if
// nothing else is wrong with it.
const OutputStopping = "stopping"

// Stopping reports whether the check is the docker check of a container that was asked to stop, and may still serve.
func (c *Check) Stopping() bool {
	return c.Status == StatusCritical && c.Output == OutputStopping && strings.HasPrefix(c.CheckID, DockerCheckPrefix)
}

// Maintenance takes a node or an instance out of use.
type Maintenance struct {
	Reason string        // for people
	For    time.Duration // how long; 0 is until somebody ends it
}

// CheckTarget says what a check does and how often. It is the "Definition" of a check in the catalog.
type CheckTarget struct {
	HTTP                           string              `key:"http" doc:"URL to request, or a path at the service's address and port" json:",omitempty"`
	Header                         map[string][]string `key:"header" doc:"request headers" json:",omitempty"`
	Method                         string              `key:"method" doc:"request method" json:",omitempty"`
	Body                           string              `key:"body" doc:"request body" json:",omitempty"`
	DisableRedirects               bool                `key:"disable_redirects" doc:"do not follow redirects" json:",omitempty"`
	TLSServerName                  string              `key:"tls_server_name" doc:"name expected in the certificate" json:",omitempty"`
	TLSSkipVerify                  bool                `key:"tls_skip_verify" doc:"accept any certificate" json:",omitempty"`
	TCP                            string              `key:"tcp" doc:"host:port to connect to, or true for the service's address and port" json:",omitempty"`
	TCPUseTLS                      bool                `key:"tcp_use_tls" doc:"with TLS" json:",omitempty"`
	UDP                            string              `key:"udp" doc:"host:port to send a datagram to" json:",omitempty"`
	H2PING                         string              `key:"h2ping" doc:"host:port to ping by HTTP/2" json:",omitempty"`
	H2PingUseTLS                   bool                `key:"h2ping_use_tls" initial:"true" doc:"with TLS; true unless set" json:",omitempty"`
	OSService                      string              `key:"os_service" doc:"Windows service; not available on Linux" json:",omitempty"`
	GRPC                           string              `key:"grpc" doc:"host:port[/service] for gRPC health checks" json:",omitempty"`
	GRPCUseTLS                     bool                `key:"grpc_use_tls" doc:"with TLS" json:",omitempty"`
	DockerContainerID              string              `key:"docker_container_id" doc:"container in which args runs" json:",omitempty"`
	Shell                          string              `key:"shell" doc:"container shell, if args is one command line" json:",omitempty"`
	ScriptArgs                     []string            `key:"args" doc:"command and its arguments" json:",omitempty"`
	AliasNode                      string              `key:"alias_node" doc:"node whose status the check copies" json:",omitempty"`
	AliasService                   string              `key:"alias_service" doc:"ID of the service whose status the check copies" json:",omitempty"`
	TTL                            Duration            `key:"ttl" doc:"critical after this long without an update" json:",omitzero"`
	Interval                       Duration            `key:"interval" doc:"interval between runs" json:",omitzero"`
	Timeout                        Duration            `key:"timeout" doc:"timeout per run" json:",omitzero"`
	DeregisterCriticalServiceAfter Duration            `key:"deregister_critical_service_after" doc:"deregister the instance after this long in critical" json:",omitzero"`
	OutputMaxSize                  int                 `key:"output_max_size" doc:"bytes kept of the output" json:",omitempty"`
	SessionName                    string              `json:",omitempty"`
}

// OwnPort, as the TCP of a service's check, stands for the address and port of that service.
const OwnPort = "true"

// IsZero tells whether no member is set.
func (t CheckTarget) IsZero() bool { return reflect.ValueOf(t).IsZero() }

// Kinds of checks as clients see them in Check.Type.
const (
	CheckGRPC        = "grpc"
	CheckHTTP        = "http"
	CheckTTL         = "ttl"
	CheckTCP         = "tcp"
	CheckUDP         = "udp"
	CheckAlias       = "alias"
	CheckDocker      = "docker"
	CheckScript      = "script"
	CheckH2PING      = "h2ping"
	CheckOSService   = "os_service"
	CheckMaintenance = "maintenance"
)

// Kind returns the kind of the check, or "". If members of several kinds are set, the first case wins.
func (t *CheckTarget) Kind() string {
	switch {
	case t.GRPC != "":
		return CheckGRPC
	case t.HTTP != "":
		return CheckHTTP
	case t.TTL != 0:
		return CheckTTL
	case t.TCP != "":
		return CheckTCP
	case t.UDP != "":
		return CheckUDP
	case t.AliasNode != "" || t.AliasService != "":
		return CheckAlias
	case t.DockerContainerID != "":
		return CheckDocker
	case len(t.ScriptArgs) > 0:
		return CheckScript
	case t.H2PING != "":
		return CheckH2PING
	case t.OSService != "":
		return CheckOSService
	}
	return ""
}

// Duration is a time.Duration that is a string such as "10s" in JSON. It also reads a number of nanoseconds.
type Duration time.Duration

// D returns the time.Duration.
func (d Duration) D() time.Duration { return time.Duration(d) }

func (d Duration) String() string { return time.Duration(d).String() }

// MarshalJSON implements json.Marshaler.
func (d Duration) MarshalJSON() ([]byte, error) { return json.Marshal(d.String()) }

// UnmarshalJSON implements json.Unmarshaler; "" is 0.
func (d *Duration) UnmarshalJSON(b []byte) error {
	if len(b) > 0 && b[0] != '"' {
		if string(b) == "null" {
			return nil
		}
		n, err := strconv.ParseFloat(string(b), 64)
		if err != nil {
			return fmt.Errorf("invalid duration %s: use a string such as \"10s\" or nanoseconds", b)
		}
		*d = Duration(n)
		return nil
	}
	var s string
	if err := json.Unmarshal(b, &s); err != nil {
		return err
	}
	if s == "" {
		*d = 0
		return nil
	}
	v, err := time.ParseDuration(s)
	if err != nil {
		return err
	}
	*d = Duration(v)
	return nil
}

// StatusList names HTTP statuses as a user has written them. Each item is a status such as 401, a range such as 401-403, a
// class such as 3xx, or several of these with commas between them.
type StatusList []string

// statusRange matches a status, a range or a class. Programs whose numbers are all floats write 401.0.
var statusRange = regexp.MustCompile(`^(?:([1-5]\d\d)(?:\.0| *- *([1-5]\d\d))?|([1-5])[xX][xX])$`)

// Parse returns the set of the statuses. If any part of the list is wrong, it returns none.
func (l StatusList) Parse() (map[int]bool, error) {
	statuses := map[int]bool{}
	for part := range strings.SplitSeq(strings.Join(l, ","), ",") {
		if part = strings.TrimSpace(part); part == "" {
			continue
		}
		m := statusRange.FindStringSubmatch(part)
		if m == nil {
			return nil, fmt.Errorf("%.40q is not an HTTP status: write a status (401), a range (401-403) or a class (3xx), "+
				"with commas between several", part)
		}
		low, _ := strconv.Atoi(cmp.Or(m[1], m[3]+"00")) // The pattern admits only digits.
		high, _ := strconv.Atoi(cmp.Or(m[2], m[1], m[3]+"99"))
		if low > high {
			return nil, fmt.Errorf("the range %.40q is empty: write the lower status first", part)
		}
		for status := low; status <= high; status++ {
			statuses[status] = true
		}
	}
	return statuses, nil
}

// UnmarshalJSON reads a number, a string, or a list of those. Any other value becomes an item that Parse refuses.
func (l *StatusList) UnmarshalJSON(b []byte) error {
	var items []any
	err := json.Unmarshal(b, &items)
	if err != nil {
		err = json.Unmarshal([]byte("["+string(b)+"]"), &items)
	}
	*l = nil
	for _, item := range items {
		*l = append(*l, fmt.Sprint(item))
	}
	return err
}
