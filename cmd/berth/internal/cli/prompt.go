package cli

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/mattn/go-isatty"
)

// HasKeyboard reports whether standard input is a terminal. It needs no size: a serial console has none, nor has the
// terminal on which a script types the answers.
func (e *Env) HasKeyboard() bool {
	f, ok := e.Stdin.(*os.File)
	return ok && isatty.IsTerminal(f.Fd())
}

// Ask asks a question at the terminal. It returns false when the user interrupts the command or there is no
// input.
func (e *Env) Ask(ctx context.Context, question string) bool {
	_, _ = fmt.Fprintf(e.Stdout, "%s ", FitText(question+" [y/N]", e.Width()))
	answer := make(chan string, 1)
	go func() { // without an answer, it ends with the process
		line, _ := bufio.NewReader(e.Stdin).ReadString('\n')
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case text := <-answer:
		return text == "y" || text == "yes"
	case <-ctx.Done():
		_, _ = fmt.Fprintln(e.Stdout)
		return false
	}
}
