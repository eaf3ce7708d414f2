package install

import (
	"fmt"
	"slices"
	"strings"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/resolvconf"
)

// longFiles are berth's own, and would bury the changes to the administrator's.
var longFiles = []string{hostdns.StandbyUnit, hostdns.WatchUnit, hostdns.StandbyWanted, hostdns.DockerDropIn, hostdns.TrustAnchorFile}

// note is a remark on a plan.
type note struct {
	text  string
	aside bool // it explains, and asks for nothing that the command's last lines do not
}

func (p *plan) note(texts ...string) {
	for _, text := range texts {
		p.notes = append(p.notes, note{text: text})
	}
}

func (p *plan) aside(texts ...string) {
	for _, text := range texts {
		p.notes = append(p.notes, note{text: text, aside: true})
	}
}

// show prints the plan. Once the user has agreed beforehand, it is a detail.
func (p *plan) show() {
	printf := p.h.Printf
	if p.o.Yes && !p.o.DryRun {
		printf = p.h.Detailf
	}
	printf("Plan, mode %s:\n", p.o.Mode)
	if len(p.changes) == 0 {
		printf("nothing to change\n")
	}
	for _, c := range p.changes {
		switch now, _ := hostfile.Read(p.h.Path(c.Path)); {
		case c.Spared, c.Step == record.LeaveDocker0 && !p.o.DryRun:
		case c.Path == "":
			printf("$ %s\n", commandLine(c))
		case now.Same(c.After):
		case (slices.Contains(longFiles, c.Path) || strings.HasPrefix(string(c.After.Data), dhcpHookHead)) && !p.o.DryRun:
			printf("+++ %s (--dry-run shows it)\n", c.Path)
		default:
			printf("%s", hostfile.Diff(c.Path, now, c.After))
		}
	}
	if retired := p.retired(); len(retired.Changes) > 0 {
		(&removal{h: p.h, r: retired}).show()
	}
	switch p.upstreams.Kind {
	case hostfile.Symlink:
		printf("Upstreams: those of %s\n", p.upstreams.Target)
	case hostfile.Plain:
		printf("Upstreams, kept in %s:\n", hostdns.UpstreamsFile)
		for _, ip := range resolvconf.Parse(p.upstreams.Data).Servers {
			printf("  %s\n", ip)
		}
		if len(resolvconf.Parse(p.upstreams.Data).Servers) == 0 {
			printf("  none: the agent needs recursors, or server lines in dnsmasq_conf\n")
		}
	}
	for _, n := range p.notes {
		to := p.h.Printf
		if n.aside {
			to = printf
		}
		to("Note: %s\n", n.text)
	}
}

// pendingFiles returns the administrator's files that the plan will change.
func (p *plan) pendingFiles() (paths []string) {
	for _, c := range p.changes {
		if pending(p.h, c) && !slices.Contains(longFiles, c.Path) {
			paths = append(paths, c.Path)
		}
	}
	return paths
}

// showResult ends an installation. Where the plan was held back, it names the files that were written.
func (p *plan) showResult(written []string) {
	const undo = "`berth host uninstall` takes it back."
	if p.h.Details == nil {
		p.h.Printf("Installed, mode %s. %s\n", p.o.Mode, undo)
		return
	}
	if len(written) > 0 {
		p.h.Printf("Wrote %s\n", strings.Join(written, ", "))
	}
	whose := "this host"
	if p.o.Mode == hostdns.Docker {
		whose = "this host's containers"
	}
	p.h.Printf("berth is the resolver of %s. %s\n", whose, undo)
}

func commandLine(c record.Change) string {
	text := strings.Join(c.Do(), " ")
	if c.Stdin != "" {
		text += " <<< " + fmt.Sprintf("%q", c.Stdin)
	}
	return text
}
