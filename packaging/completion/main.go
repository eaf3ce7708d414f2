// Command completion writes the files with which bash, zsh and fish ask berth for completions, below a share directory.
//
//	completion DIRECTORY
package main

import (
	"embed"
	"flag"
	"fmt"
	"os"
	"path/filepath"
)

//go:embed berth.bash berth.zsh berth.fish
var scripts embed.FS

func main() {
	flag.String("berth", "", "ignored: the shells ask the berth on their PATH")
	flag.Parse()
	if flag.NArg() != 1 {
		fmt.Fprintln(os.Stderr, "usage: completion DIRECTORY")
		os.Exit(2)
	}
	if err := write(flag.Arg(0)); err != nil {
		fmt.Fprintln(os.Stderr, "completion:", err)
		os.Exit(1)
	}
}

func write(share string) error {
	for script, name := range map[string]string{
		"berth.bash": "bash-completion/completions/berth",
		"berth.zsh":  "zsh/site-functions/_berth",
		"berth.fish": "fish/vendor_completions.d/berth.fish",
	} {
		text, err := scripts.ReadFile(script)
		if err != nil {
			return err
		}
		path := filepath.Join(share, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, text, 0o644); err != nil {
			return err
		}
	}
	return nil
}
