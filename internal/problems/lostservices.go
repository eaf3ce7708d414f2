package problems

import (
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"

	"berth"
	"berth/internal/datadir"
	"berth/internal/text/plain"
	"berth/internal/text/redact"
)

// LostServices are the registrations that a host has lost with its data directory, as the catalog had them.
type LostServices struct {
	file datadir.File
	log  *slog.Logger

	mu    sync.Mutex // guards saved
	saved savedLosses
}

type savedLosses struct {
	Version  uint64
	Pending  bool // the node ID is new, and the agent has not read the catalog yet
	Services []*berth.ServiceInstance
}

// LoadLostServices reads them from a data directory. If the host gets a new node ID, the next call of Compare looks for more.
func LoadLostServices(dataDir string, newID bool, log *slog.Logger) *LostServices {
	l := &LostServices{file: datadir.LostServices.In(dataDir), log: log}
	l.saved, _, _ = datadir.LoadJSON[savedLosses](l.file, log) // this file is never refused
	if newID {
		l.saved.Pending = true
		l.save()
	}
	return l
}

// Compare gets the catalog's services of this node, before anti-entropy removes those that the agent lacks.
func (l *LostServices) Compare(inCatalog []*berth.ServiceInstance, agentKnows func(id string) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.saved.Pending {
		return
	}
	for _, s := range inCatalog {
		listed := slices.ContainsFunc(l.saved.Services, func(lost *berth.ServiceInstance) bool { return lost.ID == s.ID })
		if IsManual(s) && !listed && !agentKnows(s.ID) {
			l.saved.Services = append(l.saved.Services, s)
		}
	}
	l.saved.Pending = false
	l.save()
}

// Forget ends the problems of the services that match.
func (l *LostServices) Forget(matches func(*berth.ServiceInstance) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if slices.ContainsFunc(l.saved.Services, matches) {
		l.saved.Services = slices.DeleteFunc(l.saved.Services, matches)
		l.save()
	}
}

// Problems returns one problem for each service. The list is not complete while pending is true.
func (l *LostServices) Problems(node string) (list []Problem, pending bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.saved.Services {
		list = append(list, LostService(node, s))
	}
	return list, l.saved.Pending
}

func (l *LostServices) save() {
	l.saved.Version = l.file.Version
	if err := l.file.SaveJSON(l.saved); err != nil {
		l.log.Error("the list of lost services cannot be saved, so a restart would undo its last change", "err", err)
	}
}

// LostService returns the problem of a lost registration. A later registration with the same ID makes another problem.
func LostService(node string, s *berth.ServiceInstance) Problem {
	p := KindServiceLost.New(Problem{Node: node, Service: s.Name}, node, s.ID, fmt.Sprint(s.CreateIndex))
	p.Why = "that host has lost its data directory, and the catalog does not keep the definitions of checks"
	command, advice := RegisterCommand(s), "That lacks the check: add -check-http or -check-tcp if it had one. "
	if strings.Contains(command, "hidden") {
		advice += "Put the real value wherever a URL says hidden. "
	}
	p.Remedy = "On that host, run `" + command + "`. " + advice + p.Remedy
	return p
}

// IsManual reports whether an instance comes from the API or from a file. The catalog does not say from which.
func IsManual(s *berth.ServiceInstance) bool {
	return s.Meta[berth.MetaSource] == "" && !strings.EqualFold(s.ID, berth.ConsulServiceID)
}

// RegisterCommand returns the shell command that registers an instance again, without its checks. It hides the
// credentials of URLs, because problems go into notifications.
func RegisterCommand(s *berth.ServiceInstance) string {
	command := "berth services register -name " + plain.Shell(s.Name)
	add := func(wanted bool, flag, value string) {
		if wanted {
			command += " -" + flag + " " + plain.Shell(redact.CheckOutput(value))
		}
	}
	add(s.ID != s.Name, "id", s.ID)
	add(s.Address != "", "address", s.Address)
	add(s.Port != 0, "port", fmt.Sprint(s.Port))
	add(s.SocketPath != "", "socket", s.SocketPath)
	for name := range s.DNSNames() {
		add(true, "hosts", strings.TrimSuffix(name, "."))
	}
	for _, tag := range s.Tags {
		add(true, "tag", tag)
	}
	for _, key := range slices.Sorted(maps.Keys(s.Meta)) {
		add(!strings.HasPrefix(key, berth.MetaPrefix), "meta", key+"="+s.Meta[key])
	}
	for _, tag := range slices.Sorted(maps.Keys(s.TaggedAddresses)) {
		at := s.TaggedAddresses[tag]
		isDefaultTag := strings.HasPrefix(tag, "lan_ipv") || strings.HasPrefix(tag, "wan_ipv")
		addedByAgent := isDefaultTag && at.Address == s.Address && at.Port == s.Port
		add(!addedByAgent, "tagged-address", tag+"="+net.JoinHostPort(at.Address, fmt.Sprint(at.Port)))
	}
	return command
}
