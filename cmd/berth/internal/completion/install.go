package completion

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"berth/cmd/berth/internal/cli"
)

// The code with which each shell asks Complete; packaging/completion has the same. BIN is this program. Bash gets
// a function, because after sudo, bash-completion gives the program of `complete -C` no line.
const (
	bashCompletion = `complete -F _berth berth; ` +
		`_berth() { mapfile -t COMPREPLY < <(COMP_LINE=${COMP_LINE:0:COMP_POINT} "BIN" bash); }`
	zshCompletion  = `compadd -Q -- ${(f)"$(COMP_LINE="${words[1,CURRENT-1]} $QIPREFIX$PREFIX" "BIN")"}`
	fishCompletion = `complete -f -c berth -a '(COMP_LINE=(commandline -cp | string collect) "BIN" | string unescape)'`
)

// completions are the files that shells read at their start, below the user's home, and the line that each gets.
var completions = [][2]string{
	{".bashrc", bashCompletion + " # berth"},
	{".zshrc", "_berth() { " + zshCompletion + " }; " +
		"(( $+functions[compdef] )) || { autoload -U compinit && compinit }; compdef _berth berth"},
	{".config/fish/config.fish", fishCompletion + " # berth"},
}

// completionLine matches the lines of completions, also those of another release or another path of the program.
var completionLine = regexp.MustCompile(
	`^((autoload -U \+X bashcompinit && bashcompinit && )?complete|_berth\(\) \{ compadd) .* berth$`)

// Install adds the line to the files that exist, or removes it, and says what it changed.
func Install(e *cli.Env, install bool) int {
	home := e.Getenv("HOME")
	bin, err := os.Executable()
	if home == "" || err != nil {
		return e.Errorf("Error: HOME is not set, or the file of this program is not known (%v)", err)
	}
	found := false
	for _, c := range completions {
		file := filepath.Join(home, c[0])
		text, err := os.ReadFile(file)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		found = true
		line, before, after := strings.ReplaceAll(c[1], "BIN", bin), string(text), ""
		for l := range strings.Lines(before) {
			if !completionLine.MatchString(strings.TrimSpace(l)) {
				after += l
			}
		}
		said := "Removed from " + file + ": the completion of berth"
		if install {
			if after != "" && !strings.HasSuffix(after, "\n") {
				after += "\n"
			}
			after += line + "\n"
			said = "Added to " + file + ": " + line
		}
		if after == before {
			e.Printf("%s stays as it is", file)
			continue
		}
		if err == nil {
			err = rewrite(file, before, after)
		}
		if err != nil {
			return e.Errorf("Error: %v", err)
		}
		e.Printf("%s", said)
	}
	if !found {
		return e.Errorf("Error: %s has no .bashrc, .zshrc or .config/fish/config.fish: create the file of your shell first", home)
	}
	if install {
		e.Printf("New shells complete berth's commands and options.")
	}
	return 0
}

// rewrite changes the text of a file. What stays at its beginning is not written again, so that a full disk cannot take it.
func rewrite(file, before, after string) error {
	same := 0
	for same < min(len(before), len(after)) && before[same] == after[same] {
		same++
	}
	f, err := os.OpenFile(file, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteAt([]byte(after[same:]), int64(same))
	if err == nil {
		err = f.Truncate(int64(len(after)))
	}
	return errors.Join(err, f.Close())
}
