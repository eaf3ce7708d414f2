package options

import (
	"path/filepath"
	"slices"

	"berth/internal/join/enroll"
)

func isInitFile(file string) bool { return filepath.Base(file) == enroll.ConfigFile }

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
