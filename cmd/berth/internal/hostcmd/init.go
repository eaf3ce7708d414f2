package hostcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/hostinit"
	"berth/daemon/options"
	"berth/internal/backoff"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/doctor"
	"berth/internal/host/hostdns/install"
	"berth/internal/host/runner"
	"berth/internal/join/jointoken"
	"berth/internal/problems"
	"berth/internal/text/plain"
	"berth/internal/text/textfile"
)

var initSpecs = []cli.Spec{{
	Name: "init", Args: "[-join TOKEN]",
	FlagsAfterDashes: true,
	Synopsis:         "Start a secured cluster on this host, or join one",
	Help: "Without -join this host becomes the first server, with host certificates and ACLs with " +
		"default deny, and the command prints the lines for other hosts. A lone server keeps its " +
		"data. With -join it checks the ports, and returns when this host resolves the cluster's " +
		"names. With -join and a new -datacenter it becomes the first server of that one. " +
		"All need root, may be run again, and undo their changes after a failure.",
	New: func() cli.Action { return new(initCommand) },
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
	o       hostinit.Options
	join    joinFlag
	servers int // how often -server was given
	yes     bool
}

func (c *initCommand) Flags(f *cli.FlagSet) {
	f.Var(&c.join, "join", "join the cluster of the token that follows: the token itself, @FILE, "+
		"or - for standard input; without one, "+joinTokenVar+" or "+joinTokenFileVar)
	f.BoolFunc("server", "join as a server; a cluster should have three or five", c.setServer)
	f.Func("datacenter", "`name` of this host's datacenter; with -join, a new name adds a datacenter to the cluster",
		c.setDatacenter)
	f.StringVar(&c.o.Advertise, "advertise", "",
		"IP address or interface at which other hosts reach this one; empty chooses")
	f.BoolVar(&c.yes, "yes", false, "ask nothing, also run `berth host install`, and restart Docker if it has no containers")
	f.BoolVar(&c.o.DryRun, "dry-run", false, "check everything and show the plan, but change nothing")
	f.Verbose()
}

func (c *initCommand) setServer(text string) (err error) {
	c.servers++
	c.o.Server, err = strconv.ParseBool(text)
	return err
}

// A datacenter's name is a label in DNS names.
var datacenterName = regexp.MustCompile(`^[a-z0-9_][a-z0-9_-]{0,62}$`)

func (c *initCommand) setDatacenter(name string) error {
	if c.o.Datacenter = strings.ToLower(name); !datacenterName.MatchString(c.o.Datacenter) {
		return errors.New("use 1 to 63 letters, digits, - and _, such as dc2")
	}
	return nil
}

func (c *initCommand) Run(e *cli.Env, args []string) int {
	words, bothLines := cutSecondCommand(append(c.join.words, args...))
	noToken := func(word string) bool { return !jointoken.In(word) }
	if len(words) > 1 && slices.ContainsFunc(words, noToken) || len(words) > 0 && !c.join.given {
		// Any argument may be a token, or a piece of one.
		return e.WrongUsage("Error: unexpected argument: write `berth init`, or `berth init -join TOKEN`")
	}
	if e.InPlainContainer() {
		return e.Errorf("Error: this command cannot restart this container's agent: start berth with %s, as "+
			"docs/install.md#in-a-container shows. Or, to join a cluster that exists, set %s.", sidecarFile, joinTokenVar)
	}
	joins := c.join.given || e.Getenv(joinTokenVar, joinTokenFileVar) != ""
	var tokens []jointoken.Token
	if joins {
		var err error
		if tokens, err = readJoinTokens(e, words); err != nil {
			return e.Errorf("Error: %v", err)
		}
		switch bothLines = followsClientLine(tokens[0]) || bothLines; {
		case !c.o.Server && !c.o.DryRun:
			defer noteClientLine(tokens[0])
		case c.o.Server && bothLines && c.servers == 1 && c.o.Datacenter == "":
			c.o.Server = false
			e.Errorf("Warning: both lines of `berth init` were run, so the -server of the second is ignored. " +
				"To make this host a server, run that line alone.")
		}
	}
	forgetJoinToken()
	ctx, stop := catchSignals(e.Ctx)
	defer stop()
	c.o.Out = plain.NewWriter(fittingWriter{e})
	details := e.HoldDetails(c.o.Out)
	if !c.o.DryRun {
		c.o.Details = details.Writer()
	}
	c.o.Agree = func() error {
		if !c.yes && e.HasKeyboard() && !e.Ask(ctx, "Set this server's data aside, and join?") {
			return errDeclined
		}
		return nil
	}
	var result hostinit.Result
	var err error
	if joins {
		result, err = hostinit.Join(ctx, tokens, c.o)
	} else {
		result, err = hostinit.First(ctx, c.o)
	}
	switch {
	case errors.Is(err, errDeclined):
		return e.Errorf("Nothing was changed.")
	case errors.Is(err, context.Canceled):
		return e.Errorf("Error: interrupted, and nothing was changed")
	case err != nil:
		return e.Errorf("Error: %v", details.ShowAfter(err))
	case c.o.DryRun:
		e.Printf("Then it would offer `berth host install`, which has a -dry-run of its own.")
		return 0
	case !result.Running:
		return 0
	}
	local := *e
	local.Ctx, local.Agent = ctx, result.Agent
	status := c.offerInstall(&local, &result.Rules)
	if result.Rules != "" {
		e.SayLines(e.Stdout, "\nThe firewall commands for this host:\n"+result.Rules)
	}
	if result.Invites {
		local.Ctx = e.Ctx // Ctrl-C at the question declines only that
		status = max(status, invite(&local))
	}
	return status
}

// catchSignals keeps Ctrl-C, a closed terminal or a closed pipe from ending the process between two changes.
func catchSignals(ctx context.Context) (context.Context, context.CancelFunc) {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	return signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)
}

// offerInstall makes berth the host's resolver, if the user wants that. For rules, see install.Options.MoreRules.
func (c *initCommand) offerInstall(e *cli.Env, rules *string) int {
	const command = "berth host install"
	switch _, err := os.Stat(hostdns.RecordFile); {
	case e.Image != nil:
		if err != nil {
			e.Printf("\nTo make berth the resolver of this host and its containers, run on the host, as root\n\n  %s",
				onTheHost("host", "install"))
		}
		return 0
	case err == nil:
		finishDocker(e, c.yes)
		return 0
	}
	question := "\nMake berth the resolver of this host and its containers (" + command + ")?"
	if !c.yes && (e.Ctx.Err() != nil || !e.HasKeyboard() || !e.Ask(e.Ctx, question)) {
		e.Printf("\nTo make berth the resolver of this host and its containers, run\n\n  %s", command)
		return 0
	}
	install := new(hostInstall)
	cli.NewFlagSet("host install", install) // sets the defaults
	install.o.Yes = true
	if e.Brief() {
		install.o.MoreRules = rules // a script finds them on stdout, even beside an error
	} else {
		e.Printf("")
	}
	if install.install(e, nil) != 0 {
		when := "When the error above is resolved"
		if e.Ctx.Err() != nil {
			when = "For that"
		}
		return e.Errorf("This host is in the cluster, and only its resolver is left to set up. %s, run `%s`.", when, command)
	}
	finishDocker(e, true)
	return 0
}

// finishDocker has an engine without containers load daemon.json, or says what is left to do for containers.
func finishDocker(e *cli.Env, mayRestart bool) {
	host := new(hostdns.Host)
	if mayRestart && doctor.DockerAwaitsRestart(host) && install.RestartIdleDocker(e.Ctx, runner.System{Limit: runner.JobLimit}) {
		awaitDocker(e)
		if e.Brief() {
			e.Printf("Restarted Docker, which had no containers.")
		} else {
			e.Printf("\nDocker had no containers and was restarted: new ones resolve the cluster's names.")
		}
	} else if advice := doctor.ContainerAdvice(e.Ctx, host); advice != "" {
		e.SayLines(e.Stdout, advice+"\n")
	}
}

// reconnectLimit bounds awaitDocker. What lasts longer is a real problem, which `berth status` then shows.
const reconnectLimit = 15 * time.Second

// awaitDocker waits until the agent has the restarted engine, and the leader, which `berth status` asks, knows that.
func awaitDocker(e *cli.Env) {
	ctx, cancel := context.WithTimeout(e.Ctx, reconnectLimit)
	defer cancel()
	self, _ := e.Agent.Agent().Self(ctx) // without an agent, the loop ends at its first request
	node := self.Config.NodeName
	pending := func(p problems.Problem) bool {
		return p.Node == node && (p.Kind == problems.KindDockerUnreachable || p.Kind == problems.KindDockerRestart)
	}
	for backoff.Sleep(ctx, 200*time.Millisecond) == nil {
		own, ownErr := e.Agent.Health().Process(ctx, problems.KindDockerUnreachable)
		listed, _, err := e.Agent.Health().Problems(ctx)
		if ownErr != nil || err != nil || len(own.Warnings) == 0 && !slices.ContainsFunc(listed, pending) {
			return
		}
	}
}

// invite prints the lines for other hosts.
func invite(e *cli.Env) int {
	if err := printJoinLines(e); err != nil {
		return e.Errorf("Error: the cluster runs, but no join token could be made: %v\n"+
			"Run `berth join-token create`.", err)
	}
	if e.Image != nil {
		e.Printf("Where berth runs in a container, as here, put `docker compose exec berth` in front.")
	}
	return 0
}

// printJoinLines makes tokens unless those of an earlier run have hours left.
func printJoinLines(e *cli.Env) error {
	var clients jointoken.Token
	token, err := lastingJoinToken(e, jointoken.Description, "")
	if err == nil {
		clients, err = lastingJoinToken(e, jointoken.ClientDescription, pairMark(token))
	}
	oneKind := errors.Is(err, jointoken.ErrNeedsCertificates)
	if err != nil && !oneKind {
		return err
	}
	if !e.Brief() {
		e.Printf("\nRoot's commands on this host need no token. `berth ui` prints a login for the web UI.")
	}
	if oneKind {
		printJoinLine(e, token)
		return nil
	}
	printClientLine(e, clients)
	e.Printf("To add a server, run this before %s. For a new datacenter, append -datacenter NAME.\n\n"+
		"  berth init -join %s -server\n", token.Expires.Format(joinTimeShown), token.Encode())
	return nil
}

// maxTokenFile bounds what is read in search of a token.
const maxTokenFile = 64 << 10

// readJoinTokens reads the tokens that the arguments, or else a variable, give.
func readJoinTokens(e *cli.Env, words []string) ([]jointoken.Token, error) {
	text := e.Getenv(joinTokenVar)
	if file := e.Getenv(joinTokenFileVar); file != "" && text == "" {
		text = "@" + file
	}
	if len(words) > 0 {
		text = strings.Join(words, " ")
	}
	var source io.Reader
	name, isFile := strings.CutPrefix(text, "@")
	switch {
	case strings.TrimSpace(text) == "":
		return nil, errors.New("-join needs a token: `berth join-token create` " +
			"on a server prints one")
	case text == "-":
		source, name = e.Stdin, "standard input"
	default:
		f, err := os.Open(name)
		if err != nil && isFile {
			return nil, fmt.Errorf("read the join token: %w", err)
		}
		if err != nil {
			return jointoken.ParseAll(text)
		}
		defer func() { _ = f.Close() }()
		source = f
	}
	data, err := io.ReadAll(io.LimitReader(source, maxTokenFile))
	if err != nil {
		return nil, fmt.Errorf("read the join token: %w", err)
	}
	if textfile.Token(data) == "" {
		return nil, fmt.Errorf("%s is empty: `berth join-token create` on a server prints a join token", name)
	}
	return jointoken.ParseAll(string(textfile.Clean(data)))
}

// forgetJoinToken keeps the token from the programs that this one starts.
func forgetJoinToken() { _ = os.Unsetenv(joinTokenVar) } // fails only for an empty name

// tokenOfVariables returns what reads the join token of the environment, or nil.
func tokenOfVariables(e *cli.Env) hostinit.Tokens {
	if e.Getenv(joinTokenVar, joinTokenFileVar) == "" {
		return nil
	}
	forgetJoinToken()
	return func() ([]jointoken.Token, error) { return readJoinTokens(e, nil) }
}

// EnrollAgent joins the cluster of a token in the environment, and adds what that has given, now
// or at an earlier start, to the agent's sources.
func EnrollAgent(e *cli.Env, sources *options.Sources) error {
	token := tokenOfVariables(e)
	if token == nil && e.Image == nil {
		hostinit.AddSavedSettings(sources)
		return nil
	}
	// As the first process of a container, this one gets only the signals that it asks for.
	ctx, stop := signal.NotifyContext(e.Ctx, syscall.SIGINT, syscall.SIGTERM, syscall.SIGUSR2)
	defer stop()
	return hostinit.Agent(ctx, sources, token, plain.NewWriter(e.Stderr))
}

// fittingWriter wraps the progress that another package reports. It gets whole lines.
type fittingWriter struct{ e *cli.Env }

func (w fittingWriter) Write(p []byte) (int, error) {
	if _, err := io.WriteString(w.e.Stdout, cli.FitText(string(p), w.e.Width())); err != nil {
		return 0, err
	}
	return len(p), nil
}
