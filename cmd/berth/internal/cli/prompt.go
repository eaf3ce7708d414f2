package cli

import (
	"bufio"
	"context"
	"fmt"
	"strings"
)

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
