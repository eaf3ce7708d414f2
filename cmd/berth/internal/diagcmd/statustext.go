package diagcmd

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/thishost"
	"berth/internal/host/platform"
	"berth/internal/text/plain"
)

// With these limits, the status and the next prompt fit a screen of 80 by 24.
const (
	statusProblems = 5
	statusNames    = 3
)

// statusScreen counts the rows that are left for wrapping.
type statusScreen struct {
	*cli.Env
	spareRows int
	problems  int // how many are listed
	terminal  bool
}

func (o *overview) print(e *cli.Env) {
	var unwrapped strings.Builder
	terminal := e.Width() > 0
	o.printSections(&statusScreen{Env: &cli.Env{Stdout: &unwrapped}, problems: statusProblems, terminal: terminal})
	_, rows := cli.TerminalSize(e.Stdout)
	used := strings.Count(unwrapped.String(), "\n") + 1 // with the next prompt
	screen := &statusScreen{Env: e, spareRows: max(0, rows-used), problems: statusProblems, terminal: terminal}
	if rows > 0 && used > rows && len(o.Problems) > 2 {
		problemRows := min(len(o.Problems), statusProblems+1) - (used - rows)
		screen.problems = max(problemRows-1, 1) // one row counts the others
	}
	o.printSections(screen)
}

func (o *overview) printSections(e *statusScreen) {
	e.Printf("This host")
	if o.Unknown["Agent"] != "" {
		e.statusLine("Agent", "not responding", "not responding")
		e.statusLine("Resolver", o.resolverText())
		o.printErrors(e)
		e.Printf("\nThe cluster and its problems are unknown.")
		return
	}
	o.printHost(e)
	o.printErrors(e)
	if o.left != nil {
		e.Printf("\nIn no cluster")
		e.Paragraph("  Why         ", o.left.Why)
		e.Paragraph("  Remedy      ", o.left.Remedy)
		return
	}
	e.Printf("\nCluster")
	o.printCluster(e)
	o.printProblems(e)
	if o.Partial {
		e.Printf("ACLs may hide more: use sudo, or give a token with -token.")
	}
}

func (o *overview) printErrors(e *statusScreen) {
	for _, text := range o.Host.Errors[:min(len(o.Host.Errors), statusProblems)] {
		e.Paragraph("  Error       ", plain.Line(text))
	}
}

// statusLine wraps a long line while the screen has room, and cuts it after that. A pipe gets it whole.
func (e *statusScreen) statusLine(label, value string, states ...string) {
	label, value = fmt.Sprintf("  %-12s", label), plain.Line(value)
	text := cli.HangingIndent(label, value, e.Width())
	if more := strings.Count(text, "\n"); more <= e.spareRows {
		e.spareRows -= more
	} else {
		text = cli.CutToWidth(label+value, e.Width())
	}
	e.Say(e.Stdout, text, states...)
}

func (o *overview) unknown(field string) string {
	return "unknown (" + cmp.Or(o.Unknown[field], "not reported") + ")"
}

func (t tally) states() []string { return slices.Sorted(maps.Keys(t)) }

// counts lists a tally, as in "2 alive, 1 failed".
func (o *overview) counts(t tally, field string) string {
	if t == nil {
		return o.unknown(field)
	}
	count := func(status string) string { return fmt.Sprint(t[status], " ", status) }
	return cmp.Or(strings.Join(plain.Each(t.states(), count), ", "), "none")
}

func (o *overview) printHost(e *statusScreen) {
	h := o.Host
	if h.Name == "" {
		e.statusLine("Name", o.unknown("Host"))
		e.statusLine("Agent", "berth "+h.Version)
		e.statusLine("Resolver", o.resolverText())
		return
	}
	e.statusLine("Name", h.Name)
	e.statusLine("Agent", fmt.Sprintf("%s at %s, berth %s", h.Role, h.Address, h.Version))
	if len(h.NeedsRestart) > 0 {
		e.statusLine("Pending", "a restart, to apply "+strings.Join(h.NeedsRestart, ", "))
	}
	e.statusLine("Docker", cmp.Or(h.Docker, o.unknown("Docker")))
	dns := "off"
	if len(h.DNS) > 0 {
		dns = "." + h.Domain + " at " + plain.Some(h.DNS, statusNames, plain.Line)
	}
	e.statusLine("DNS", dns)
	e.statusLine("Resolver", o.resolverText())
	if o.left == nil {
		e.statusLine("Instances", o.counts(h.Instances, "Instances"), h.Instances.states()...)
	}
}

func (o *overview) resolverText() string {
	switch r := o.Host.Resolver; {
	case r == nil:
		return o.unknown("Resolver")
	case !platform.Linux:
		return "left to the system; " + thishost.PrintAdvice
	case !r.Installed && o.left != nil:
		return "not set up"
	case !r.Installed:
		return "not set up; `berth host install` makes berth the resolver"
	case len(r.Notes) > 0:
		return "installed, but needs attention: see `berth host status`"
	default:
		return fmt.Sprintf("berth at %s (mode %s)", r.Address, r.Mode)
	}
}

func (o *overview) printCluster(e *statusScreen) {
	c := o.Cluster
	datacenter := cmp.Or(c.Datacenter, o.unknown("OtherDatacenters"))
	if len(c.OtherDatacenters) > 0 {
		datacenter += "; others: " + plain.Some(c.OtherDatacenters, statusNames, plain.Line)
	} else if c.OtherDatacenters == nil && c.Datacenter != "" {
		datacenter += "; others: unknown"
	}
	e.statusLine("Datacenter", datacenter)
	leader, tolerance, services := o.unknown("Leader"), "unknown", o.unknown("Instances")
	if c.Leader != nil {
		leader = cmp.Or(c.LeaderName, *c.Leader)
	}
	if c.FailureTolerance != nil {
		tolerance = fmt.Sprint(*c.FailureTolerance)
	}
	if c.Services != nil {
		services = fmt.Sprintf("%d; instances: %s", *c.Services, o.counts(c.Instances, "Instances"))
		if c.Leader == nil || *c.Leader == "" {
			services += " (last known)"
		}
	}
	if leader == "" {
		e.statusLine("Leader", "none", "none")
	} else {
		e.statusLine("Leader", leader)
	}
	e.statusLine("Servers", o.counts(c.Servers, "Members")+"; failure tolerance "+tolerance, c.Servers.states()...)
	members := o.counts(c.Members, "Members")
	if c.Encrypted != nil && !*c.Encrypted && maps.Equal(c.Members, tally{"alive": 1}) { // as the package starts it
		members += ", unencrypted"
		if platform.Linux {
			members += "; `berth init` starts or joins a cluster"
		}
	}
	e.statusLine("Members", members, c.Members.states()...)
	e.statusLine("Services", services, c.Instances.states()...)
	e.statusLine("Backup", o.backupText())
	if e.terminal {
		e.statusLine("Notify", o.receiverText())
	}
	if hosts := slices.Sorted(maps.Keys(c.ClockSkew)); len(hosts) > 0 && leader != "" {
		e.statusLine("Clocks", plain.Some(hosts, statusNames, c.skewText)+"; set up NTP there and on the leader")
	}
}

func (c clusterOverview) skewText(host string) string {
	skew := c.ClockSkew[host].D()
	if skew < 0 {
		return host + " is " + age(-skew) + " behind"
	}
	return host + " is " + age(skew) + " ahead"
}

func (o *overview) printProblems(e *statusScreen) {
	switch {
	case o.Problems == nil:
		e.Printf("\nProblems")
		e.statusLine("Cluster", o.unknown("Problems"))
		for _, text := range o.Health[:min(len(o.Health), statusProblems)] {
			e.statusLine("Agent", text)
		}
		return
	case len(o.Problems) == 0:
		e.Printf("")
		e.Printf("No problems.")
		return
	}
	e.Printf("\nProblems: %d (`berth doctor` has the causes and remedies)", len(o.Problems))
	for _, p := range o.Problems[:min(len(o.Problems), e.problems)] {
		if p.Datacenter != o.Cluster.Datacenter {
			p.What = p.Datacenter + ": " + p.What
		}
		severity := strings.ToUpper(p.Severity)
		e.statusLine(severity, p.Title(), severity)
	}
	if more := len(o.Problems) - e.problems; more > 0 {
		e.Printf("  and %d more", more)
	}
	if o.Unknown["Problems"] != "" {
		e.statusLine("Others", o.unknown("Problems"))
	}
}
