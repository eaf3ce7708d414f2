package hostcmd

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/hostinit"
	"berth/internal/backoff"
	"berth/internal/join/enroll"
	"berth/internal/join/jointoken"
	"berth/internal/join/recovery"
	"berth/internal/problems"
	"berth/internal/text/plain"
)

var recoverSpecs = []cli.Spec{{
	Name: "recover", Args: "[FILE]", Synopsis: "Bring a cluster back that has lost its servers",
	FlagsAfterDashes: true,
	Help: "Run it as root on a server that is left, or else on any host, with the FILE of a backup if you have one. " +
		"It looks at what is left, shows what it will do and what is lost, and asks. It refuses while the cluster " +
		"has a leader. If it is interrupted, run it again.",
	New: func() cli.Action { return new(recoverCommand) },
}}

type recoverCommand struct {
	o   hostinit.RecoverOptions
	yes bool
}

func (c *recoverCommand) Flags(f *cli.FlagSet) {
	f.StringVar(&c.o.Advertise, "advertise", "",
		"IP address or interface at which other hosts reach this one, if it becomes a server; empty chooses")
	f.StringVar(&c.o.DataDir, "data-dir", "", "data_dir of a running agent that does not read "+hostinit.ConfigDir)
	f.BoolVar(&c.o.Replace, "replace", false, "set this server's data aside even if FILE is of another cluster")
	f.BoolVar(&c.yes, "yes", false, "do not ask")
}

var errDeclined = errors.New("declined")

func (c *recoverCommand) Run(e *cli.Env, args []string) int {
	switch {
	case len(args) > 1, len(args) == 1 && args[0] == "":
		return e.Errorf("Error: write `berth recover`, or `berth recover FILE` with one backup")
	case len(args) == 1:
		c.o.File = args[0]
	}
	if c.o.DataDir == "" && e.InPlainContainer() {
		c.o.DataDir = imageDataDir(e)
	}
	ctx, stop := catchSignals(e.Ctx)
	defer stop()
	c.o.Out, c.o.Agree = plain.NewWriter(fittingWriter{e}), func() error { return c.ask(ctx, e) }
	done, err := hostinit.Recover(ctx, c.o)
	switch {
	case errors.Is(err, errDeclined), errors.Is(err, context.Canceled):
		return e.Errorf("Nothing was changed.")
	case err != nil:
		return e.Errorf("Error: %v", err)
	case !done.Running:
		return 0
	}
	local := *e
	local.Ctx, local.Agent = ctx, done.Agent
	if err := report(&local, done); err != nil {
		return e.Errorf("Error: the cluster works again, but its hosts cannot be listed: %v\nRun `berth doctor`.", err)
	}
	var status enroll.Status
	if done.Admin.Get(ctx, enroll.PathStatus, nil, &status) == nil && status.Forked {
		e.Printf("\nWarning: other servers of this cluster run apart from this one. See `berth doctor` before you go on.")
	}
	done.End()
	return 0
}

// imageDataDir is the data directory of the agent in this container.
func imageDataDir(e *cli.Env) string {
	dirs := append([]string{e.Getenv("BERTH_DATA_DIR")}, e.Image.DataDirs()...)
	if i := slices.IndexFunc(dirs, hostinit.HasAgent); i >= 0 {
		return dirs[i]
	}
	return dirs[len(dirs)-1]
}

func (c *recoverCommand) ask(ctx context.Context, e *cli.Env) error {
	switch {
	case c.yes:
	case !e.HasKeyboard():
		return errors.New("there is no terminal to ask at, so nothing was changed: add -yes")
	case !e.Ask(ctx, "\nRecover?"):
		return errDeclined
	}
	e.Printf("")
	return nil
}

// returnLimit is how long the report waits for clients. One that runs is back within seconds.
const returnLimit = 20 * time.Second

// report names the hosts that are back, and the command for each of the others.
func report(e *cli.Env, done hostinit.Recovered) error {
	if done.Step == recovery.Found {
		others := "every other host"
		if len(done.Former) > 0 {
			others = nodes(done.Former)
		}
		e.Printf("This host is the server of a new cluster, and the only one that is back. The lines below are for %s.", others)
		return printJoinLines(e)
	}
	hosts, err := awaitClients(e, done)
	if err != nil {
		return err
	}
	var survey recovery.Survey
	if err := done.Admin.Get(e.Ctx, recovery.PathSurvey, nil, &survey); err != nil {
		return err
	}
	back := slices.DeleteFunc(slices.Clone(hosts), func(h recovery.Host) bool { return !h.Back })
	e.Printf("%s works again. These hosts are back: %s.", survey.Datacenter, nodes(back))
	if missing := slices.DeleteFunc(hosts, func(h recovery.Host) bool { return h.Back }); len(missing) > 0 {
		printMissing(e, missing)
	}
	if done.Step == recovery.Restore {
		e.Printf("\nA host that has joined since the backup is not listed. If it does not return, it needs `berth init -join` too.")
	}
	printDatacenters(e, survey, done)
	printLostServices(e, survey.Node, done.DataDir)
	return nil
}

// printLostServices reads the agent's file, since the list of problems does not say whether it is complete yet.
func printLostServices(e *cli.Env, node, dataDir string) {
	read := func() ([]problems.Problem, bool) {
		return problems.LoadLostServices(dataDir, false, nil).Problems(node)
	}
	end := time.Now().Add(returnLimit)
	lost, pending := read()
	for pending && !time.Now().After(end) && backoff.Sleep(e.Ctx, 200*time.Millisecond) == nil {
		lost, pending = read()
	}
	for _, p := range lost {
		e.Printf("")
		e.Paragraph("", p.What+". "+p.Remedy)
	}
}

func nodes(hosts []recovery.Host) string {
	return strings.Join(plain.Each(hosts, func(h recovery.Host) string { return h.Node }), ", ")
}

func awaitClients(e *cli.Env, done hostinit.Recovered) (hosts []recovery.Host, err error) {
	awaited := func(h recovery.Host) bool { return !h.Back && (!h.Server || done.Step == recovery.Promote) }
	for end := time.Now().Add(returnLimit); ; {
		hosts = nil
		err = done.Admin.Get(e.Ctx, recovery.PathHosts, nil, &hosts)
		if err == nil && !slices.ContainsFunc(hosts, awaited) || time.Now().After(end) {
			return hosts, err
		}
		if err := backoff.Sleep(e.Ctx, 200*time.Millisecond); err != nil {
			return nil, err
		}
	}
}

func printMissing(e *cli.Env, missing []recovery.Host) {
	servers := slices.DeleteFunc(slices.Clone(missing), func(h recovery.Host) bool { return !h.Server })
	clients := slices.DeleteFunc(slices.Clone(missing), func(h recovery.Host) bool { return h.Server })
	// A token from before the recovery would be valid on both sides of it.
	token, err := createJoinToken(e, jointoken.Description, joinTokenTTL, joinTokenNote, "")
	forServers, forClients := "berth init -join "+token.Encode()+" -server", "berth init -join "+token.Encode()
	if err != nil { // without ACLs there are no join tokens
		forServers, forClients = "berth kv export -stale >keys.json, then stop the agent, move raft out of its data_dir, and start it",
			"berth join ADDRESS-OF-THIS-HOST"
	}
	if len(servers) > 0 {
		e.Printf("\nThese servers are not back: %s. On each:\n\n  %s", nodes(servers), forServers)
	}
	if len(clients) > 0 {
		if narrow, err := lastingJoinToken(e, jointoken.ClientDescription, pairMark(token)); err == nil {
			forClients = "berth init -join " + narrow.Encode()
		}
		e.Printf("\nThese clients are not back: %s. One that is only off returns when it starts. On the others:\n\n  %s",
			nodes(clients), forClients)
	}
	e.Printf("\nFor each that is gone for good, run here: berth remove NODE")
}

func printDatacenters(e *cli.Env, s recovery.Survey, done hostinit.Recovered) {
	unreachable := s.Unreachable()
	for _, name := range unreachable {
		if name == s.Primary {
			e.Printf("\nThe primary datacenter, %s, does not respond. If its servers are newer than the backup, run "+
				"`berth join -wan ADDRESS` here, with the address of one. If it is lost for good, run `berth recover` here again.", name)
			continue
		}
		e.Printf("\nNo server of %s responds. Start its servers, and check the link. Only if you know that they are lost for "+
			"good, rebuild it: run on one of its hosts `berth recover FILE` with its backup, or else `berth init -join TOKEN "+
			"-datacenter %[1]s` with a token from `berth join-token create` here. To retire it instead, run here: berth remove -datacenter %[1]s", name)
	}
	if done.NewID && slices.ContainsFunc(s.Servers, func(srv recovery.Server) bool { return srv.Datacenter != s.Datacenter }) {
		e.Printf("\nThe backup is from before 0.4.0, and lacks the cluster's ID. So run on a server of each other "+
			"datacenter: berth operator federation accept %s", s.Datacenter)
	}
}
