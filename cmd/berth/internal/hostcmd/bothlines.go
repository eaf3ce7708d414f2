package hostcmd

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"berth/internal/join/jointoken"
)

// `berth init` prints a line for clients, and then one for servers. A script that was written for the single line of
// 0.2.0 runs both, and wants a client. Scripts for 0.3.0 pick a line by its place or its text, so neither may change.
// This file recognizes that both are run, as one command or as two.

// pairMark is the last part of a token's ID, which is the same in the two lines of one output.
func pairMark(t jointoken.Token) string {
	id := t.ID()
	return id[strings.LastIndexByte(id, '-'):]
}

// cutSecondCommand returns the tokens among the arguments that `$LINES` gives the first line: TOKEN berth init TOKEN.
func cutSecondCommand(words []string) (tokens []string, found bool) {
	if len(words) == 4 && slices.Equal(words[1:3], []string{"berth", "init"}) {
		return []string{words[0], words[3]}, true
	}
	return words, false
}

const (
	// clientLineFile has the process that has last run a line for clients, and the ID of that line's token.
	clientLineFile = "/run/berth-init.client"

	// nextLineLimit is ample for a shell to start its next command, and too short for a person to change their mind.
	nextLineLimit = 5 * time.Second
)

// noteClientLine is called when a join without -server ends.
func noteClientLine(t jointoken.Token) {
	_ = os.WriteFile(clientLineFile, fmt.Appendln(nil, os.Getppid(), t.ID()), 0o600) // without root no line works
}

// followsClientLine reports whether the shell of this command has just run the line for clients that was printed with t.
// It does so only once.
func followsClientLine(t jointoken.Token) bool {
	info, err := os.Stat(clientLineFile)
	if err != nil {
		return false
	}
	text, err := os.ReadFile(clientLineFile)
	if err != nil || os.Remove(clientLineFile) != nil {
		return false
	}
	var shell int
	var id string
	_, err = fmt.Sscan(string(text), &shell, &id)
	// A shell may become its last command. 0 is any parent outside this container, as for `docker exec`.
	sameShell := shell != 0 && (shell == os.Getppid() || shell == os.Getpid())
	return err == nil && sameShell && id != t.ID() && strings.HasSuffix(id, pairMark(t)) &&
		time.Since(info.ModTime()).Abs() < nextLineLimit
}
