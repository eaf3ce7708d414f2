package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"berth/cmd/berth/internal/hostinit"
	"berth/daemon/options"
	"berth/internal/backoff"
	"berth/internal/client"
	"berth/internal/datadir"
	"berth/internal/host/hostdns"
	"berth/internal/join/enroll"
	"berth/internal/join/jointoken"
	"berth/internal/problems"
	"berth/internal/text/plain"
	"berth/internal/text/textfile"
)

var initSpecs = []spec{{
	name: "init", args: "[-join TOKEN]",
	flagsAfterDashes: true,
	synopsis:         "Start a secured cluster on this host, or join one",
	help: "Without -join this host becomes the first server, with host certificates and ACLs with " +
		"default deny, and the command prints the lines for other hosts. A lone server keeps its " +
		"data. With -join it checks the ports, and returns when this host resolves the cluster's " +
		"names. With -join and a new -datacenter it becomes the first server of that one. " +
		"All need root, may be run again, and undo their changes after a failure.",
	make: func() action { return new(initCommand) },
}}

// The variables with a join token, and with the name of a file that has one.
const (
	joinTokenVar     = "BERTH_JOIN_TOKEN"
	joinTokenFileVar = "BERTH_JOIN_TOKEN_FILE"
)

// joinFlag is -join. It takes no value of its own unless written as -join=TOKEN, so that
// `-join -server` works with the variable.
type joinFlag struct {
	given bool
	words []string
}

func (*joinFlag) IsBoolFlag() bool { return true }
func (*joinFlag) String() string   { return "" }

func (j *joinFlag) Set(text string) error {
	if j.given = true; text != "true" {
		j.words = append(j.words, text)
	}
	return nil
}

type initCommand struct {
	o    hostinit.Options
	join joinFlag
	yes  bool
}

func (c *initCommand) usageStatus() {}

func (c *initCommand) flags(f *flagSet) {
	f.Var(&c.join, "join", "join the cluster of the token that follows: the token itself, @FILE, "+
		"or - for standard input; without one, "+joinTokenVar+" or "+joinTokenFileVar)
	f.BoolVar(&c.o.Server, "server", false, "join as a server; a cluster should have three or five")
	f.Func("datacenter", "`name` of this host's datacenter; with -join, a new name adds a datacenter to the cluster",
		c.setDatacenter)
	f.StringVar(&c.o.Advertise, "advertise", "",
		"IP address or interface at which other hosts reach this one; empty chooses")
	f.BoolVar(&c.yes, "yes", false, "also run `berth host install`, without prompting, and restart Docker if it has no containers")
	f.BoolVar(&c.o.DryRun, "dry-run", false, "check everything and show the plan, but change nothing")
}

// A datacenter's name is a label in DNS names.
var datacenterName = regexp.MustCompile(`^[a-z0-9_][a-z0-9_-]{0,62}$`)

func (c *initCommand) setDatacenter(name string) error {
	if c.o.Datacenter = strings.ToLower(name); !datacenterName.MatchString(c.o.Datacenter) {
		return errors.New("use 1 to 63 letters, digits, - and _, such as dc2")
	}
	return nil
}

func (c *initCommand) run(e *env, args []string) int {
	words := append(c.join.words, args...)
	if len(words) > 1 || len(words) > 0 && !c.join.given {
		// Any argument may be a token, or a piece of one.
		return e.wrongUsage("Error: unexpected argument: write `berth init`, or `berth init -join TOKEN`")
	}
	if e.image != nil {
		return e.errorf("Error: a container joins at its start: set %s; see docs/image.md", joinTokenVar)
	}
	joins := c.join.given || e.get(joinTokenVar, joinTokenFileVar) != ""
	var token jointoken.Token
	if joins {
		var err error
		if token, err = e.joinToken(words); err != nil {
			return e.errorf("Error: %v", err)
		}
	}
	forgetJoinToken()
	// A closed terminal or pipe must not end the process between two changes.
	ctx, stop := signal.NotifyContext(e.ctx, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	c.o.Out = plain.NewWriter(fittingWriter{e.stdout})
	var result hostinit.Result
	var err error
	if joins {
		result, err = hostinit.Join(ctx, token, c.o)
	} else {
		result, err = hostinit.First(ctx, c.o)
	}
	switch {
	case errors.Is(err, context.Canceled):
		return e.errorf("Error: interrupted, and nothing was changed")
	case err != nil:
		return e.errorf("Error: %v", err)
	case c.o.DryRun:
		e.printf("Then it would offer `berth host install`, which has a -dry-run of its own.")
		return 0
	case !result.Running:
		return 0
	}
	local := *e
	local.ctx, local.agent = ctx, result.Agent
	status := c.offerInstall(&local)
	if result.Invites {
		local.ctx = e.ctx // Ctrl-C at the question declines only that
		status = max(status, local.invite())
	}
	return status
}

// offerInstall makes berth the host's resolver, if the user wants that.
func (c *initCommand) offerInstall(e *env) int {
	const command = "berth host install"
	if _, err := os.Stat(hostdns.RecordFile); err == nil {
		e.finishDocker(c.yes)
		return 0
	}
	terminal, _ := e.stdin.(io.Writer)
	question := "\nMake berth the resolver of this host and its containers (" + command + ")?"
	if !c.yes && (e.ctx.Err() != nil || !isTerminal(terminal) || !e.ask(e.ctx, question)) {
		e.printf("\nTo make berth the resolver of this host and its containers, run\n\n  %s", command)
		return 0
	}
	e.printf("")
	install := new(hostInstall)
	newFlagSet("host install", install) // sets the defaults
	install.o.Yes = true
	if install.install(e, nil) != 0 {
		return e.errorf("This host is in the cluster, and only its resolver is left to set up. "+
			"When the error above is resolved, run `%s`.", command)
	}
	e.finishDocker(true)
	return 0
}

// finishDocker restarts a Docker that does not ask berth yet, or names that step.
func (e *env) finishDocker(mayRestart bool) {
	switch {
	case !new(hostdns.Host).DockerAwaitsRestart():
	case mayRestart && hostinit.RestartUnusedDocker(e.ctx) == nil:
		e.awaitDocker()
		e.printf("\nDocker had no containers and was restarted: new ones resolve the cluster's names.")
	default:
		e.printf("\nOne step is left. Containers do not resolve the cluster's names until you run" +
			"\n\n  systemctl restart docker\n\nThat stops the running containers, unless live-restore is on.")
	}
}

// reconnectLimit bounds awaitDocker. What lasts longer is a real problem, which `berth status` then shows.
const reconnectLimit = 15 * time.Second

// awaitDocker waits until the agent has the restarted engine, and the leader, which `berth status` asks, knows that.
func (e *env) awaitDocker() {
	ctx, cancel := context.WithTimeout(e.ctx, reconnectLimit)
	defer cancel()
	node := e.agentSelf(ctx).Config.NodeName
	pending := func(p problems.Problem) bool {
		return p.Node == node && (p.Kind == problems.KindDockerUnreachable || p.Kind == problems.KindDockerRestart)
	}
	only := client.Query("kind", string(problems.KindDockerUnreachable))
	for backoff.Sleep(ctx, 200*time.Millisecond) == nil {
		var own struct{ Warnings []string }
		var listed []problems.Problem
		err := errors.Join(e.agent.Get(ctx, "/v1/status/health", only, &own),
			e.agent.Get(ctx, "/v1/health/problems", nil, &listed))
		if err != nil || len(own.Warnings) == 0 && !slices.ContainsFunc(listed, pending) {
			return
		}
	}
}

// invite prints the lines for other hosts. It makes tokens unless those of an earlier run have hours left.
func (e *env) invite() int {
	var clients jointoken.Token
	token, err := e.lastingJoinToken(jointoken.Description)
	if err == nil {
		clients, err = e.lastingJoinToken(jointoken.ClientDescription)
	}
	oneKind := errors.Is(err, jointoken.ErrNeedsCertificates)
	if err != nil && !oneKind {
		return e.errorf("Error: the cluster runs, but no join token could be made: %v\n"+
			"Run `berth join-token create`.", err)
	}
	e.printf("\nRoot's commands on this host need no token. " +
		"`berth ui` prints a login for the web UI.")
	if oneKind {
		e.printJoinLine(token)
		return 0
	}
	e.printClientLine(clients)
	e.printf("To add a server, run this before %s. For a new datacenter, append -datacenter NAME.\n\n"+
		"  berth init -join %s -server\n", token.Expires.Format(joinTimeShown), token.Encode())
	return 0
}

// maxTokenFile bounds what is read in search of a token.
const maxTokenFile = 64 << 10

// joinToken reads the token that an argument, or else a variable, gives.
func (e *env) joinToken(words []string) (jointoken.Token, error) {
	text := e.get(joinTokenVar)
	if file := e.get(joinTokenFileVar); file != "" && text == "" {
		text = "@" + file
	}
	if len(words) > 0 {
		text = words[0]
	}
	var source io.Reader
	switch name, isFile := strings.CutPrefix(text, "@"); {
	case strings.TrimSpace(text) == "":
		return jointoken.Token{}, errors.New("-join needs a token: `berth join-token create` " +
			"on a server prints one")
	case text == "-":
		source = e.stdin
	default:
		f, err := os.Open(name)
		if err != nil && isFile {
			return jointoken.Token{}, fmt.Errorf("read the join token: %w", err)
		}
		if err != nil {
			return jointoken.Parse(text)
		}
		defer f.Close()
		source = f
	}
	data, err := io.ReadAll(io.LimitReader(source, maxTokenFile))
	if err != nil {
		return jointoken.Token{}, fmt.Errorf("read the join token: %w", err)
	}
	return jointoken.Parse(string(textfile.Clean(data)))
}

// forgetJoinToken keeps the token from the programs that this one starts.
func forgetJoinToken() { _ = os.Unsetenv(joinTokenVar) } // fails only for an empty name

// enrollAgent joins the cluster of a token in the environment, and adds what that has given, now
// or at an earlier start, to the agent's sources.
func (e *env) enrollAgent(sources *options.Sources) error {
	var token func() (jointoken.Token, error)
	if e.get(joinTokenVar, joinTokenFileVar) != "" {
		token = func() (jointoken.Token, error) { return e.joinToken(nil) }
		forgetJoinToken()
	} else if e.image == nil {
		return nil
	}
	// As the first process of a container, this one gets only the signals that it asks for.
	ctx, stop := signal.NotifyContext(e.ctx, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	return hostinit.Agent(ctx, sources, token, plain.NewWriter(e.stderr))
}

// cliSockets are the places at which the agent of this host may serve root's commands.
func (e *env) cliSockets() []string {
	dirs := []string{cmp.Or(e.get("BERTH_DATA_DIR"), hostinit.DataDir)}
	if e.image != nil {
		dirs = append(dirs, e.image.DataDirs()...)
	}
	var sockets []string
	for _, dir := range dirs {
		sockets = append(sockets, filepath.Join(datadir.Current(dir), enroll.CLISocket))
	}
	return append(sockets, hostinit.SocketLink)
}
