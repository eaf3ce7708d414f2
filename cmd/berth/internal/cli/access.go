package cli

import (
	"cmp"
	"errors"
	"path/filepath"
	"strings"
	"sync/atomic"

	"berth/cmd/berth/internal/hostinit"
	"berth/internal/client"
	"berth/internal/datadir"
	"berth/internal/host/platform"
	"berth/internal/host/sidecar"
	"berth/internal/join/enroll"
	"berth/internal/text/textfile"
)

// readerCommands need no token from a member of the group docker. The others keep to the HTTP port, where the agent's
// default token may allow more than the host's.
var readerCommands = []string{
	"catalog", "doctor", "explain", "history", "instances", "lookups", "members", "status", "ui",
}

// AsReader returns the environment that one of readerCommands would have, or nil if the user has given a token.
func (e *Env) AsReader() *Env {
	if e.Agent.Token+e.Agent.TokenFile != "" {
		return nil
	}
	reader, flags := *e, *e.Flags.Client
	flags.Sockets = append(e.AgentSockets(), client.ReaderSocket)
	reader.Agent = client.New(&flags, e.Getenv).Live()
	reader.Agent.Hidden = new(atomic.Bool)
	return &reader
}

// NewClient is client.New, and says if the token's file is empty. That is no error: the shell empties the file before
// `berth acl bootstrap >FILE` runs.
func (e *Env) NewClient(f *client.Flags, get func(names ...string) string) *client.Client {
	c := client.New(f, get)
	if c.TokenFile != "" && c.Token == "" {
		e.warnOfEmptyToken(c.TokenFile)
	}
	return c
}

// ReadToken is ReadArgument for a token, and says if its file or standard input is empty.
func (e *Env) ReadToken(arg string) (string, error) {
	text, err := e.ReadArgument(arg)
	token := textfile.Token(text)
	switch file, isFile := strings.CutPrefix(arg, "@"); {
	case err != nil || token != "":
	case isFile:
		e.warnOfEmptyToken(file)
	case arg == "-":
		e.warnOfEmptyToken("standard input")
	}
	return token, err
}

func (e *Env) warnOfEmptyToken(source string) {
	e.Errorf("Warning: %s is empty, so the command runs as if no token were given.", source)
}

// explainingRefusal runs a command. If that fails after ACLs have refused a request, it says how to get a token.
func (e *Env) explainingRefusal(run func() int) int {
	var lacks, unknown atomic.Bool
	e.Agent.Refused = func(err error) {
		lacks.Store(errors.Is(err, client.ErrNoPermission))
		unknown.Store(errors.Is(err, client.ErrACLNotFound))
	}
	status := run()
	switch {
	case status == 0 || !lacks.Load() && !unknown.Load():
	case e.Agent.Token == "":
		e.Errorf("The request had no token.\n%s", client.TokenRemedy())
	case lacks.Load():
		e.Errorf("On a server, `sudo berth acl token create` makes a token with other policies.")
	case !strings.HasPrefix(e.Flags.Name(), "acl "): // there, the token that is not found may be an argument
		e.Errorf("The token is unknown or has expired. `sudo berth acl token create` on a server makes a new one.")
	}
	return status
}

// AgentSockets are the places at which the agent of this host may serve root's commands.
func (e *Env) AgentSockets() []string {
	dirs := []string{cmp.Or(e.Getenv("BERTH_DATA_DIR"), platform.DataDir(e.Getenv("HOME")))}
	if e.Image != nil {
		dirs = append(dirs, e.Image.DataDirs()...)
	}
	var sockets []string
	for _, dir := range dirs {
		sockets = append(sockets, filepath.Join(datadir.Current(dir), enroll.CLISocket))
	}
	return append(sockets, hostinit.SocketLink)
}

// InPlainContainer reports whether the command runs in a container of berth's images whose agent is not set up like the
// package's.
func (e *Env) InPlainContainer() bool { return e.Image != nil && !sidecar.Runs(sidecar.Socket) }
