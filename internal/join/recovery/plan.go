package recovery

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"berth/internal/datadir/backupfile"
	"berth/internal/join/clusterid"
	"berth/internal/problems"
	"berth/internal/text/plain"
)

// Step is a way to recover.
type Step string

// The steps, by what is left.
const (
	Continue Step = "continue" // a server with data, but no quorum
	Restore  Step = "restore"  // a backup
	Promote  Step = "promote"  // another datacenter than the primary one
	Found    Step = "found"    // only clients
)

// Plan is a step, and what an operator must know before agreeing to it.
type Plan struct {
	Step  Step
	Lines []string
}

// ErrHasLeader refuses to recover a datacenter that works.
var ErrHasLeader = errors.New("has a leader, so there is nothing to recover")

// ErrNoData refuses a recovery that a backup would make possible.
var ErrNoData = errors.New("no server has the data")

// Decide chooses the step for a host without a backup, or says why it has none.
func Decide(s Survey) (Plan, error) {
	switch {
	case len(s.in(s.Datacenter, HasLeader)) > 0:
		return s.planPromote()
	case len(s.refusing(s.Datacenter)) > 0:
		return Plan{}, s.refused(s.Datacenter)
	case s.Self().State == HasData:
		return s.planContinue(), nil
	}
	if err := s.refuseSurvivors(); err != nil {
		return Plan{}, err
	}
	return s.planFound()
}

// Decide chooses to restore the backup, unless the survey has found something better.
func (b Backup) Decide(s Survey) (Plan, error) {
	const restore = "`berth snapshot restore FILE` puts a backup into a running cluster"
	if led := s.in(s.Datacenter, HasLeader); len(led) > 0 {
		return Plan{}, fmt.Errorf("%s %w: it works at %s. %s", s.Datacenter, ErrHasLeader, s.names(led), restore)
	}
	older := func(srv Server) bool {
		return srv.Datacenter == s.Datacenter && srv.State == HasData && srv.Index > 0 && srv.Index < b.Index
	}
	outdated := s.those(older)
	s.Servers = slices.DeleteFunc(slices.Clone(s.Servers), older)
	if err := s.refuseSurvivors(); err != nil {
		return Plan{}, fmt.Errorf("%w. Afterwards, %s", err, restore)
	}
	if i := slices.IndexFunc(s.Servers, func(srv Server) bool { return srv.Refuses }); i >= 0 {
		return Plan{}, fmt.Errorf("the backup is older than the certificate authority: %w", s.refused(s.Servers[i].Datacenter))
	}
	age := "when it was made"
	if !b.Time.IsZero() {
		age = fmt.Sprintf("%s, %v ago", b.Time.Local().Format("2006-01-02 15:04 MST"), time.Since(b.Time).Round(time.Second))
	}
	p := s.plan(Restore, fmt.Sprintf("%s becomes the only server of %s, with the data of the backup.", s.Node, s.Datacenter),
		"Lost: join tokens, and all changes of keys, ACLs and failovers since "+age+". Hosts register their services again, "+
			"except those of `berth services register` on a host that has lost its data. "+
			"`berth doctor` names those once that host is back.")
	for _, d := range b.OnServers {
		if problems.IsManual(d) && !strings.EqualFold(d.Node, s.Node) {
			p.add("If %s is gone for good, so is its service %s. To register that on another host, add its check to `%s`.",
				plain.Line(d.Node), plain.Line(d.Name), problems.RegisterCommand(d))
		}
	}
	if b.Roster != nil && s.Primary == s.Datacenter {
		p.add("A host that was removed since then may be a member again.")
	}
	if s.OtherKey {
		p.add("The gossip key has changed since, so hosts that run now will have to join again. To avoid that, use a newer " +
			"backup, or run this command on one of them.")
	}
	if len(outdated) > 0 {
		p.add("These servers have older data than the backup: %s.", s.names(outdated))
	}
	if s.Primary == s.Datacenter && len(s.Servers) > len(s.in(s.Datacenter, Silent)) {
		p.add("The other datacenters lose those changes of the ACLs too.")
	}
	return p, nil
}

func (p *Plan) add(format string, args ...any) {
	p.Lines = append(p.Lines, fmt.Sprintf(format, args...))
}

// plan begins with the servers that are of no use.
func (s Survey) plan(step Step, does, loses string) Plan {
	p := Plan{Step: step}
	other := func(srv Server) bool { return srv.Datacenter != s.Datacenter || srv.Node != s.Node }
	if silent := s.those(func(srv Server) bool { return srv.State == Silent && !srv.Refuses && other(srv) }); len(silent) > 0 {
		p.add("These servers do not respond: %s. If they are only off or cut off, bring them back instead.", s.names(silent))
	}
	if empty := s.those(func(srv Server) bool { return srv.State == Empty }); len(empty) > 0 {
		p.add("These servers have lost their data: %s.", s.names(empty))
	}
	p.Lines = append(p.Lines, does, loses)
	return p
}

func (s Survey) names(servers []Server) string {
	names := plain.Each(servers, func(srv Server) string {
		if srv.Datacenter != s.Datacenter {
			return srv.Node + " in " + srv.Datacenter
		}
		return srv.Node
	})
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), ", ")
}

// newest names the one of some servers that has the most recent data.
func (s Survey) newest(servers []Server) string {
	return s.names([]Server{slices.MaxFunc(servers, Server.compare)})
}

func (s Survey) isForked(srv Server) bool { return srv.relation(s.Self()) == clusterid.Forked }

func (s Survey) hasLeader() error {
	led := s.in(s.Datacenter, HasLeader)
	err := fmt.Errorf("%s %w", s.Datacenter, ErrHasLeader)
	switch self := s.Self(); {
	case slices.ContainsFunc(led, s.isForked):
		return fmt.Errorf("%w. A recovery has parted this server from %s: `berth doctor` compares the two sides, and says "+
			"how to keep either", err, s.names(s.those(s.isForked)))
	case self.State != HasLeader:
		return fmt.Errorf("%w: it works at %s", err, s.names(led))
	}
	return err
}

// refused is for a datacenter whose servers run, and no longer trust the certificate with which they were asked.
func (s Survey) refused(datacenter string) error {
	at := s.names(s.refusing(datacenter))
	if datacenter == s.Datacenter {
		return fmt.Errorf("%s still runs, and refuses this host. If it has no leader, run `berth recover` there", at)
	}
	return fmt.Errorf("%s still runs, and refuses this host. To rebuild %s, save its data if it runs. Then run `berth init -join "+
		"TOKEN -datacenter %[2]s` here, with a token from there, and `berth snapshot restore FILE`", at, s.Datacenter)
}

func (s Survey) refuseSurvivors() error {
	if survivors := s.in(s.Datacenter, HasData); len(survivors) > 0 {
		return fmt.Errorf("%s still has the data of %s: run `berth recover` there, without a file",
			s.newest(survivors), s.Datacenter)
	}
	return nil
}

func (s Survey) planContinue() Plan {
	self := s.Self()
	p := s.plan(Continue, fmt.Sprintf("%s becomes the only server of %s, with the data that it has.", s.Node, s.Datacenter),
		"Lost: any write that has not reached this server.")
	if forked := s.those(s.isForked); len(forked) > 0 {
		p.add("An earlier recovery has parted this server from %s, so each may have writes that the other lacks: "+
			"`berth doctor` compares them.", s.names(forked))
	}
	others := slices.DeleteFunc(s.in(s.Datacenter, HasData), func(srv Server) bool { return srv.Self || s.isForked(srv) })
	switch {
	case len(others) == 0:
	case slices.MaxFunc(others, Server.compare).compare(self) > 0:
		p.add("%s has newer data than this server. To keep that, run `berth recover` there instead.", s.newest(others))
	default:
		p.add("No server that responds has newer data. These must join again: %s.", s.names(others))
	}
	return p
}

func (s Survey) planPromote() (Plan, error) {
	lost := fmt.Sprintf("no server of the primary datacenter, %s, responds with its data", s.Primary)
	switch survivors := s.in(s.Primary, HasData); {
	case len(s.in(s.Primary, HasLeader)) > 0:
		return Plan{}, s.hasLeader()
	case len(s.refusing(s.Primary)) > 0:
		return Plan{}, s.refused(s.Primary)
	case len(survivors) > 0:
		return Plan{}, fmt.Errorf("%w. %s has none: run `berth recover` on %s", s.hasLeader(), s.Primary, s.newest(survivors))
	case s.Self().State != HasLeader:
		return Plan{}, fmt.Errorf("%s: run `berth recover` on %s", lost, s.newest(s.in(s.Datacenter, HasLeader)))
	case !s.Certified:
		return Plan{}, fmt.Errorf("%s, and this cluster has no host certificates: if %s is lost for good, set "+
			"primary_datacenter to %s on all other hosts, and restart them", lost, s.Primary, s.Datacenter)
	}
	p := s.plan(Promote, fmt.Sprintf("%s becomes the primary datacenter in place of %s, with its copy of the policies, "+
		"roles and global tokens. Every agent starts again for that.", s.Datacenter, s.Primary),
		fmt.Sprintf("Lost: the keys and local tokens of %s, and changes of the ACLs that have not reached %s.", s.Primary, s.Datacenter))
	p.add("If %s returns after all, it still has those.", s.Primary)
	p.add("To keep %s as the primary datacenter, run `berth recover FILE` there instead, with its backup.", s.Primary)
	return p, nil
}

func (s Survey) planFound() (Plan, error) {
	elsewhere := s.those(func(srv Server) bool { return srv.State >= HasData })
	switch {
	case len(s.Servers) == 0:
		return Plan{}, fmt.Errorf("%w, as far as this host knows: name a backup with `berth recover FILE`, "+
			"or start a new cluster with `berth init`", ErrNoData)
	case len(elsewhere) > 0:
		first := ""
		if s.Primary == s.Datacenter {
			first = "run `berth recover` on " + s.names(elsewhere[:1]) + ", and then "
		}
		return Plan{}, fmt.Errorf("%[4]w of %[1]s, but another datacenter is left. With a backup of %[1]s, run "+
			"`berth recover FILE` here. Without one, %[2]srun `berth init -join TOKEN -datacenter %[1]s` here, with a token "+
			"from `berth join-token create` on %[3]s", s.Datacenter, first, s.names(elsewhere[:1]), ErrNoData)
	}
	p := s.plan(Found, fmt.Sprintf("%s becomes the server of a new cluster, and keeps its own services. Every other host "+
		"must join it again.", s.Node), "Lost: all keys, ACL tokens and policies, failovers and prepared queries.")
	p.add("To keep those, run `berth recover FILE` instead, with a backup from a server's %s.", backupfile.DefaultDir)
	return p, nil
}
