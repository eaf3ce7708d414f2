package options

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

// documentedDefaults returns the column "default" of the reference by key, and apart from that what a new installation has.
func documentedDefaults() (defaults, installed map[string]string) {
	page, _, _ := strings.Cut(Reference(), "\n## Other names\n")
	defaults, installed = map[string]string{}, map[string]string{}
	for row := range strings.Lines(page) {
		for i, key := range listedKeys(row) {
			values := strings.Split(strings.Split(row, "|")[2], ";") // one for each key of the row, or one for all
			builtIn, other, differs := strings.Cut(strings.TrimSpace(values[i%len(values)]), ", but **")
			defaults[key] = builtIn
			if differs {
				installed[key] = strings.TrimSuffix(other, "** in a new installation")
			}
		}
	}
	return defaults, installed
}

// spellings returns the ways to write a documented default in YAML, since the page does not give a key's type.
func spellings(text string) []string {
	if text == "" {
		return []string{"[]", "{}", `""`, "false", "0"}
	}
	return []string{text}
}

// nested returns a YAML document that sets the dotted key to value.
func nested(key, value string) string {
	for _, name := range slices.Backward(strings.Split(key, ".")) {
		value = "{" + name + ": " + value + "}"
	}
	return value
}

// loadWith loads a file that sets the dotted key to value.
func loadWith(t *testing.T, file, key, value string, args []string) (*Config, error) {
	t.Helper()
	testutil.NoError(t, os.WriteFile(file, []byte(nested(key, value)), 0o600))
	return Load(sources(t, nil, append([]string{"-config-file", file}, args...)...))
}

// differences names the exported fields in which a and b differ. Nil and empty collections are the same.
func differences(path string, a, b reflect.Value) (paths []string) {
	switch kind := a.Kind(); {
	case kind == reflect.Func:
	case (kind == reflect.Slice || kind == reflect.Map) && a.Len()+b.Len() == 0:
	case kind == reflect.Struct && strings.HasPrefix(a.Type().PkgPath(), "berth"):
		for i := range a.NumField() {
			if field := a.Type().Field(i); field.IsExported() {
				paths = append(paths, differences(path+"."+field.Name, a.Field(i), b.Field(i))...)
			}
		}
	case !reflect.DeepEqual(a.Interface(), b.Interface()):
		paths = append(paths, path)
	}
	return paths
}

// People copy defaults from the reference into their files, and expect that nothing changes.
func TestReference_WritingADefaultChangesNothing(t *testing.T) {
	defaults, _ := documentedDefaults()
	if len(defaults) < 250 {
		t.Fatalf("only %d keys", len(defaults))
	}
	file := filepath.Join(t.TempDir(), "berth.yaml")
	for _, args := range [][]string{{"-data-dir", "/d"}, {"-data-dir", "/d", "-server"}} {
		want := load(t, args...)
		for key, text := range defaults {
			if text == "unset" {
				continue
			}
			var got *Config
			var err error
			for _, value := range spellings(text) {
				if got, err = loadWith(t, file, key, value, args); err == nil {
					break
				}
			}
			if err != nil {
				t.Errorf("%s: the default %q is refused: %v", key, text, err)
				continue
			}
			got.Files, got.Warnings = want.Files, want.Warnings
			if changed := differences("Config", reflect.ValueOf(*got), reflect.ValueOf(*want)); changed != nil {
				t.Errorf("%s: with %v, writing the default %q changes %v", key, args, text, changed)
			}
		}
	}
}

func TestReference_HasTheDefaultsOfANewInstallation(t *testing.T) {
	_, installed := documentedDefaults()
	args := []string{"-dev"}
	for key, value := range installed {
		args = append(args, "-config", nested(key, value))
	}
	got, want := load(t, args...), load(t, append(newInstallation(t), "-dev")...)
	got.Files = want.Files
	if changed := differences("Config", reflect.ValueOf(*got), reflect.ValueOf(*want)); changed != nil {
		t.Errorf("with %v, a new installation differs in %v", installed, changed)
	}
}

func TestChanged_TellsUnsetFromTrue(t *testing.T) {
	strict := load(t, "-dev", "-config", "dns_config: {bogus_priv: true, domain_needed: true}")
	reload, _ := strict.Changed(load(t, "-dev"))
	testutil.Equal(t, reload, []string{"dns_config.bogus_priv", "dns_config.domain_needed"})
}
