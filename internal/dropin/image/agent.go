package image

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"

	"berth/internal/config"
	"berth/internal/host/sockets"
)

// Settings are the values of an agent's configuration on which the image's defaults depend.
type Settings struct {
	Dev         bool
	DataDir     string // "" if not set
	BindSet     bool   // bind_addr differs from its default
	DNSPortSet  bool
	Registrator bool // some option of the registrator is set
	Alone       bool // no server, and no address to join
}

// Inspect reads a configuration. With an error, only Dev is known.
type Inspect func(config.Sources) (Settings, error)

// defaultCommand is the CMD of the default target.
var defaultCommand = []string{"agent", "-data-dir", berthDataDir, "-client", "0.0.0.0"}

// Configure adds the image's directories and variables to the sources of an agent. It sets
// options by BERTH_ variables, which win over files and lose to flags, as the flags do that
// Consul's entrypoint puts first. It changes no file.
func (m *Image) Configure(c Command, src *config.Sources, inspect Inspect) error {
	m.addConfigDir(c, src)
	m.readLocalConfigOnce(src)
	// The agent reports errors itself. A missing data directory is not to be among them.
	s, _ := inspect(*src)
	if err := m.setAddresses(c, src, s); err != nil {
		return err
	}
	if c.Consul && c.Name() == "agent" {
		// Consul neither takes port 53 nor registers containers. Other services may do both.
		if !s.DNSPortSet {
			setDefault(src, "BERTH_PORTS_DNS", "8600")
		}
		if !s.Registrator && !slices.ContainsFunc(c.Args, isDockerFlag) {
			setDefault(src, "BERTH_REGISTRATOR_DOCKER", "off")
		}
	}
	if s.Alone && slices.Equal(c.Args, defaultCommand) && !m.joinsByToken() {
		src.Warn("this agent is no server and joins none: set BERTH_RETRY_JOIN, or give a command. " +
			"For a dev agent without a command, as in Consul's image, " + UseDropIn)
	}
	if !s.Dev {
		m.setDataDir(c, src, s.DataDir, inspect)
	}
	return nil
}

func isDockerFlag(arg string) bool { return strings.HasPrefix(flagName(arg), "docker") }

// setDefault sets a variable, unless the user does: of two values the later one counts.
func setDefault(src *config.Sources, name, value string) {
	src.Environ = prepend(name+"="+value, src.Environ)
}

func (m *Image) setDataDir(c Command, src *config.Sources, configured string, inspect Inspect) {
	dir := m.chooseDataDir(c, configured)
	if dir != configured {
		setDefault(src, "BERTH_DATA_DIR", dir)
	}
	s, err := inspect(*src)
	if err != nil {
		return
	}
	if configured != "" && absolute(s.DataDir) != absolute(configured) {
		src.Warn(fmt.Sprintf("data_dir %s is not used, as in Consul's image: the data is in %s; "+
			"-data-dir names another directory", configured, s.DataDir))
	}
	if m.DropIn {
		return
	}
	consuls := m.root + consulDataDir
	if within(s.DataDir, m.root+"/consul") && !m.Mounted(s.DataDir) {
		src.Warn(s.DataDir + " is no volume, and its data ends with the container: " +
			"mount one there, or " + UseDropIn)
	}
	if m.Mounted(consuls) && !within(s.DataDir, m.root+"/consul") {
		src.Warn(consuls + " is mounted but not used: the data is in " + s.DataDir)
	}
}

// setAddresses applies CONSUL_BIND_INTERFACE and CONSUL_CLIENT_INTERFACE. Consul's entrypoint
// ignores both for a direct command, so there they replace no address and open no API.
func (m *Image) setAddresses(c Command, src *config.Sources, s Settings) error {
	bind, err := m.address("CONSUL_BIND", "bind")
	if err != nil {
		return err
	}
	if bind != "" && !(c.Direct && s.BindSet) {
		setDefault(src, "BERTH_BIND_ADDR", bind)
	}
	client, err := m.address("CONSUL_CLIENT", "client")
	switch {
	case client != "" && c.Direct:
		src.Warn("CONSUL_CLIENT_INTERFACE is ignored, as in Consul's image: " +
			"begin the command with `agent`, not with `consul agent`")
	case client != "":
		setDefault(src, "BERTH_CLIENT_ADDR", client)
	}
	return err
}

// address returns the address in a variable that holds a whole flag, or else the first IPv4
// address of the interface that the variable with the suffix _INTERFACE names.
func (m *Image) address(variable, flag string) (string, error) {
	if value, ok := strings.CutPrefix(strings.TrimLeft(m.getenv(variable), "-"), flag); ok {
		return strings.Trim(value, "= "), nil
	}
	variable += "_INTERFACE"
	name := strings.TrimSpace(m.getenv(variable))
	if name == "" {
		return "", nil
	}
	interfaces, err := net.Interfaces()
	if err != nil {
		return "", fmt.Errorf("%s: %w", variable, err)
	}
	var others []string
	for _, i := range interfaces {
		switch ip := sockets.FirstIPv4(i.Name).Addr(); {
		case !ip.IsValid():
		case i.Name == name:
			return ip.String(), nil
		default:
			others = append(others, i.Name)
		}
	}
	return "", fmt.Errorf("%s: there is no interface %q with an IPv4 address: name one of %s",
		variable, name, cmp.Or(strings.Join(others, ", "), "those that are up"))
}
