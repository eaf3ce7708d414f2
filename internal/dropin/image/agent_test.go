package image

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/config"
	"berth/internal/testkit/testutil"
)

// testOptions are the keys that the image sets, and one list to show what is read how often.
type testOptions struct {
	DataDir string   `key:"data_dir"`
	Bind    string   `key:"bind_addr"`
	Client  string   `key:"client_addr"`
	DNS     int      `key:"ports.dns"`
	Docker  string   `key:"registrator.docker"`
	Read    []string `key:"read"`
}

var testTable = config.NewTable(testOptions{}, nil, nil)

// container describes a start. In all its texts ~ is the container's root directory.
type container struct {
	dropIn bool
	line   string            // default: /berth agent
	named  []string          // by -config-file and -config-dir
	env    []string          // KEY=value
	mounts []string          // mount points
	files  map[string]string // by path
}

func (c container) create(t *testing.T) *Image {
	m := &Image{DropIn: c.dropIn, root: t.TempDir()}
	write := func(path, text string) {
		testutil.NoError(t, os.MkdirAll(filepath.Dir(m.root+path), 0o755))
		testutil.NoError(t, os.WriteFile(m.root+path, []byte(m.expand(text)), 0o644))
	}
	table := "1 0 0:1 / / rw - overlay overlay rw\n"
	for _, path := range c.mounts {
		table += "2 1 8:1 /volume " + path + " rw - ext4 /dev/sda rw\n"
	}
	write("/proc/self/mountinfo", table)
	for path, text := range c.files {
		write(path, text)
	}
	for _, variable := range c.env {
		m.environ = append(m.environ, m.expand(variable))
	}
	return m
}

func (m *Image) expand(text string) string { return strings.ReplaceAll(text, "~", m.root) }

// start returns the options of the container's agent, and the warnings.
func (c container) start(t *testing.T) (o testOptions, warnings string, err error) {
	m := c.create(t)
	read := func(src config.Sources) (Settings, error) {
		given, err := testTable.Read(src)
		if err != nil {
			return Settings{}, err
		}
		o, warnings = testOptions{}, strings.Join(given.Warnings, "\n")
		given.Fill(&o)
		return Settings{DataDir: o.DataDir, BindSet: o.Bind != "", DNSPortSet: o.DNS != 0}, nil
	}
	src := config.Sources{Environ: m.environ}
	for _, path := range c.named {
		src.Files = append(src.Files, m.root+path)
	}
	command := m.Parse(strings.Fields(cmp.Or(c.line, "/berth agent")), isCommand)
	_, err = m.Prepare(command, func() string { return "" })
	testutil.NoError(t, err)
	if err = m.Configure(command, &src, read); err == nil {
		_, err = read(src)
	}
	o.DataDir = strings.TrimPrefix(o.DataDir, m.root)
	return o, warnings, err
}

const (
	direct        = "consul agent"
	viaEntrypoint = entrypoint + " agent"
	keepUser      = "CONSUL_DISABLE_PERM_MGMT="
)

func TestConfigure_ConfigDirectory(t *testing.T) {
	const a, local = "/consul/config/a.json", "/consul/config/local.json"
	const variable = `CONSUL_LOCAL_CONFIG={"read": ["new"]}`
	one := map[string]string{a: `{"read": ["a"]}`}
	two := map[string]string{a: one[a], "/consul/config/z.hcl": `read = ["z"]`, "/x/x.json": `{"read": ["x"]}`}
	stale := map[string]string{local: `{"read": ["old"]}`, "/consul/config/z.hcl": `read = ["z"]`}
	for name, c := range map[string]struct {
		container
		read, warning string
	}{
		"absent":                 {container{}, "", ""},
		"before named files":     {container{files: two, named: []string{"/x"}}, "a z x", ""},
		"direct":                 {container{files: two, line: direct}, "a z", ""},
		"named itself":           {container{files: two, named: []string{"/consul/config/"}}, "a z", ""},
		"one file named":         {container{files: two, named: []string{a}}, "a z a", ""},
		"its only file named":    {container{files: one, named: []string{a}}, "a", ""},
		"direct, one file named": {container{files: two, named: []string{a}, line: direct}, "a", "z.hcl"},
		"moved":                  {container{files: two, env: []string{"CONSUL_CONFIG_DIR=~/x"}}, "x", ""},
		"flags only": {container{
			files: map[string]string{"/config/a.json": one[a]}, line: "/berth -server",
		}, "a", ""},
		"local.json is replaced": {container{
			files: stale, env: []string{variable, keepUser}, dropIn: true, line: viaEntrypoint,
		}, "new z", ""},
		"local.json stays": {container{files: stale, env: []string{variable}}, "old z new", "local.json differs"},
		"local.json is named but missing": {container{
			files: one, env: []string{variable}, named: []string{local},
		}, "a new", ""},
	} {
		t.Run(name, func(t *testing.T) {
			o, warnings, err := c.start(t)
			testutil.NoError(t, err)
			testutil.Equal(t, strings.Join(o.Read, " "), c.read)
			if !strings.Contains(warnings, c.warning) || c.warning == "" && warnings != "" {
				t.Errorf("warnings: %q", warnings)
			}
		})
	}
}

func TestConfigure_Refusals(t *testing.T) {
	for want, c := range map[string]container{
		"/nowhere":        {env: []string{"CONSUL_CONFIG_DIR=~/nowhere"}},
		"not a directory": {files: map[string]string{"/consul": ""}},
		"acl.hcl":         {files: map[string]string{"/consul/config/acl.hcl": "acl {"}},
		`no interface "eth99" with an IPv4 address: name one of lo`: {
			env: []string{"CONSUL_BIND_INTERFACE=eth99"},
		},
	} {
		if _, _, err := c.start(t); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestConfigure_DataDirectory(t *testing.T) {
	consuls, both := []string{"/consul/data"}, []string{"/consul/data", "/opt/c"}
	files := func(used ...string) map[string]string {
		all := map[string]string{"/consul/config/c.json": `{"data_dir": "~/opt/c"}`}
		for _, dir := range used {
			all[dir+"/node-id"] = ""
		}
		return all
	}
	for name, c := range map[string]struct {
		container
		want string
	}{
		"default":               {container{}, "/data"},
		"dropin":                {container{dropIn: true}, "/consul/data"},
		"mounted":               {container{mounts: consuls}, "/consul/data"},
		"parent mounted":        {container{mounts: []string{"/consul"}}, "/consul/data"},
		"similar name mounted":  {container{mounts: []string{"/consul/dat"}}, "/data"},
		"CONSUL_DATA_DIR":       {container{env: []string{"CONSUL_DATA_DIR=~/d"}}, "/d"},
		"BERTH_DATA_DIR wins":   {container{mounts: consuls, env: []string{"BERTH_DATA_DIR=~/d"}}, "/d"},
		"file":                  {container{files: files()}, "/opt/c"},
		"file is overridden":    {container{files: files(), mounts: consuls}, "/consul/data"},
		"file, direct":          {container{files: files(), mounts: consuls, line: direct}, "/opt/c"},
		"file names a volume":   {container{files: files(), mounts: both}, "/opt/c"},
		"file names data":       {container{files: files("/opt/c", "/consul/data"), mounts: both}, "/opt/c"},
		"Consul has overridden": {container{files: files("/consul/data"), mounts: both}, "/consul/data"},
	} {
		t.Run(name, func(t *testing.T) {
			o, _, err := c.start(t)
			testutil.NoError(t, err)
			testutil.Equal(t, o.DataDir, c.want)
		})
	}
}

func TestConfigure_AddressesAndDefaults(t *testing.T) {
	lo := []string{"CONSUL_BIND_INTERFACE=lo", "CONSUL_CLIENT_INTERFACE=lo"}
	files := map[string]string{"/consul/config/c.hcl": "bind_addr = \"10.0.0.1\"\nports { dns = 53 }"}
	for name, c := range map[string]struct {
		container
		want testOptions
	}{
		"nothing is added": {container{}, testOptions{}},
		"interfaces win over files": {
			container{env: lo, files: files},
			testOptions{Bind: "127.0.0.1", Client: "127.0.0.1", DNS: 53},
		},
		"whole flags win over interfaces": {
			container{env: append(lo, "CONSUL_BIND=-bind=10.0.0.2", "CONSUL_CLIENT=-client 0.0.0.0")},
			testOptions{Bind: "10.0.0.2", Client: "0.0.0.0"},
		},
		"direct": {
			container{env: lo, line: direct},
			testOptions{Bind: "127.0.0.1", DNS: 8600, Docker: "off"},
		},
		"direct keeps what is set": {
			container{env: lo, files: files, line: direct + " -docker auto"},
			testOptions{Bind: "10.0.0.1", DNS: 53},
		},
	} {
		t.Run(name, func(t *testing.T) {
			o, _, err := c.start(t)
			testutil.NoError(t, err)
			o.DataDir = ""
			testutil.Equal(t, o, c.want)
		})
	}
}
