package options

import (
	"path/filepath"
	"slices"

	"berth/internal/config/newinstall"
	"berth/internal/join/enroll"
)

func isInitFile(file string) bool { return filepath.Base(file) == enroll.ConfigFile }

// InitDir returns the directory with the file of `berth init`, or "".
func (c *Config) InitDir() string {
	if i := slices.IndexFunc(c.Files, isInitFile); i >= 0 {
		return filepath.Dir(c.Files[i])
	}
	return ""
}

// membershipKeys make a host the member that its certificate and its cluster know.
var membershipKeys = []string{"server", "bootstrap", "bootstrap_expect", "datacenter", "primary_datacenter", "encrypt"}

// overriddenByInit warns of the user's values that the file of `berth init` replaces. Those that the package has written are
// meant to be replaced.
func (l *loader) overriddenByInit() {
	for _, r := range l.given.Replaced {
		name, setting := filepath.Base(r.Source), r.Key+": "+r.Value
		loneServer := name == "berth.yaml" && (setting == "server: true" || setting == "bootstrap_expect: 1")
		if !isInitFile(r.BySource) || isInitFile(r.Source) || loneServer || name == newinstall.FileName {
			continue
		}
		remedy := "for it to count, remove the key from " + enroll.ConfigFile
		if slices.Contains(membershipKeys, r.Key) {
			remedy = "remove it, since this host's place in its cluster is for `berth init` to change"
		}
		l.warn("%s in %s is ignored, because %s overrides it: %s", r.Key, r.Source, r.BySource, remedy)
	}
}

// userSources are the sources of c, without the file of `berth init`.
func (c *Config) userSources() Sources {
	src := c.sources
	src.Files, src.Dirs, src.Last = slices.DeleteFunc(slices.Clone(c.Files), isInitFile), nil, nil
	return src
}

// WithInitFile loads the configuration that this machine's agent would have if `berth init` wrote text as its file.
func (c *Config) WithInitFile(text string) (*Config, error) {
	src := c.userSources()
	src.Inline = append(slices.Clone(src.Inline), text)
	src.Host, src.lenient, src.byInit = nil, false, true
	return Load(src)
}

// UserSetting returns the value of a key without the file of `berth init`, and where it is set; "" if nowhere.
func (c *Config) UserSetting(key string) (value, source string) {
	src := c.userSources()
	read := func(files ...string) string {
		one := src.Sources
		one.Files = files
		given, err := table().Read(one)
		if err != nil { // the file has changed since, and the next Load reports it
			return ""
		}
		return given.Text(key)
	}
	if value = read(); value != "" {
		return value, "the command line or environment"
	}
	for _, file := range slices.Backward(src.Files) {
		if value = read(file); value != "" {
			return value, file
		}
	}
	return "", ""
}
