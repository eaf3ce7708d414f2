// Command licenses prints the license and notice texts of Go and of the modules that a program
// links. It fails if one of them has no license.
//
//	go list -deps -json ./cmd/berth | licenses "$(go env GOROOT)"
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var (
	licenseName = regexp.MustCompile(`(?i)^((un)?licen[cs]e|copying)([-_.].*)?$`)
	noticeName  = regexp.MustCompile(`(?i)^(notice|patents|copyright)([-_.].*)?$`)
)

// embedded has the notices for data that a package embeds without its license, by import path.
var embedded = map[string]string{
	"golang.org/x/net/publicsuffix": `
golang.org/x/net/publicsuffix contains the Public Suffix List, which is subject
to the Mozilla Public License, v. 2.0: https://mozilla.org/MPL/2.0/
Its source is at https://github.com/publicsuffix/list, in the revision that the
package's table.go names.
`,
}

// listed is a package as `go list` prints it.
type listed struct {
	Dir, ImportPath string
	Module          *struct {
		Path, Version, Dir string
		Main               bool
	}
}

// component is a module, or Go itself.
type component struct {
	root string
	dirs map[string]bool // those that may hold texts, relative to root
}

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: go list -deps -json PACKAGE | licenses GOROOT")
		os.Exit(2)
	}
	text, err := collect(os.Stdin, os.Args[1])
	if err == nil {
		_, err = os.Stdout.Write(text)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "licenses:", err)
		os.Exit(1)
	}
}

func collect(list io.Reader, goroot string) ([]byte, error) {
	components := map[string]component{"Go": goComponent(goroot)}
	var notices string
	for d := json.NewDecoder(list); d.More(); {
		var p listed
		if err := d.Decode(&p); err != nil {
			return nil, fmt.Errorf("read the list of packages: %w", err)
		}
		if p.Module == nil || p.Module.Main {
			continue
		}
		notices += embedded[p.ImportPath]
		name := p.Module.Path + " " + p.Module.Version
		if _, ok := components[name]; !ok {
			components[name] = component{p.Module.Dir, map[string]bool{".": true}}
		}
		// Code that a module has copied from elsewhere has its license beside it.
		dir, err := filepath.Rel(p.Module.Dir, p.Dir)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		for ; dir != "."; dir = filepath.Dir(dir) {
			components[name].dirs[dir] = true
		}
	}
	var b bytes.Buffer
	b.WriteString("berth contains the following software. Each module's source is available\n" +
		"with `go mod download MODULE@VERSION`.\n" + notices)
	for _, name := range slices.Sorted(maps.Keys(components)) {
		if err := components[name].write(&b, name); err != nil {
			return nil, err
		}
	}
	return b.Bytes(), nil
}

// goComponent finds Go's license. Distributions move it out of GOROOT, but leave the same text
// with the standard library's copy of golang.org/x/net.
func goComponent(goroot string) component {
	if _, err := os.Stat(filepath.Join(goroot, "LICENSE")); err != nil {
		goroot = filepath.Join(goroot, "src/vendor/golang.org/x/net")
	}
	return component{goroot, map[string]bool{".": true}}
}

func (c component) write(b *bytes.Buffer, name string) error {
	licensed := false
	for _, dir := range slices.Sorted(maps.Keys(c.dirs)) {
		entries, err := os.ReadDir(filepath.Join(c.root, dir))
		if err != nil {
			return err
		}
		for _, e := range entries {
			isLicense := licenseName.MatchString(e.Name())
			if e.IsDir() || filepath.Ext(e.Name()) == ".go" || !isLicense && !noticeName.MatchString(e.Name()) {
				continue
			}
			file := filepath.Join(dir, e.Name())
			text, err := os.ReadFile(filepath.Join(c.root, file))
			if err != nil {
				return err
			}
			licensed = licensed || isLicense && dir == "." && len(bytes.TrimSpace(text)) > 0
			rule := strings.Repeat("=", 80)
			fmt.Fprintf(b, "\n%s\n%s: %s\n%s\n\n%s", rule, name, file, rule, text)
		}
	}
	if !licensed {
		return fmt.Errorf("%s has no license file in %s", name, c.root)
	}
	return nil
}
