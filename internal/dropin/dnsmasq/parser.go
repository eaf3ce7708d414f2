package dnsmasq

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

// maxMessages bounds problems and warnings: a block list has a hundred thousand lines.
const maxMessages = 50

// position is a line of a file.
type position struct {
	file string
	line int
}

func (p position) String() string { return fmt.Sprintf("%s:%d", p.file, p.line) }

// parser collects the directives of all files. What depends on several of them, whose order does
// not matter, is worked out by finish.
type parser struct {
	*Config
	agent    Agent
	at       position
	problems []string
	seen     map[fileID]bool
	warned   map[string]bool // directives that were reported as ignored

	// What counts against the limits.
	bytes                      int64
	files, depth, reverseZones int
	serverNames                map[string]bool
	stopped                    bool // by a limit

	noHosts, noResolv bool
	resolvFiles       []string
	defaults          []server
	servers           map[string][]server // by pattern
	records           []pendingRecord
	cnames            map[string]string
	mxTarget          string
	searchDomainAt    *position // of domain=#
}

func newParser(agent Agent) *parser {
	agent.Domains = slices.Clone(agent.Domains)
	for i, d := range agent.Domains {
		agent.Domains[i] = strings.ToLower(strings.Trim(d, "."))
	}
	agent.Domains = slices.DeleteFunc(agent.Domains, func(d string) bool { return d == "" })
	return &parser{
		Config: &Config{Listen: Listen{Port: 53}},
		agent:  agent, warned: map[string]bool{}, seen: map[fileID]bool{}, serverNames: map[string]bool{},
		servers: map[string][]server{}, cnames: map[string]string{},
	}
}

func (p *parser) fail(at position, format string, args ...any) {
	p.problems = appendMessage(p.problems, at, fmt.Sprintf(format, args...))
}

func (p *parser) warn(at position, format string, args ...any) {
	p.Warnings = appendMessage(p.Warnings, at, fmt.Sprintf(format, args...))
}

func appendMessage(list []string, at position, text string) []string {
	switch {
	case len(list) > maxMessages:
		return list
	case len(list) == maxMessages:
		text = "this message and further ones are left out"
	}
	return append(list, at.String()+": "+text)
}

// parse reads the lines of a text that is textfile.Clean.
func (p *parser) parse(file, text string) {
	outer := p.at
	defer func() { p.at = outer }()
	p.at = position{file: file}
	for raw := range strings.Lines(text) {
		p.at.line++
		if err := p.parseDirective(raw); err != nil {
			p.fail(p.at, "%v", err)
		}
		if p.stopped || len(p.problems) > maxMessages {
			return
		}
	}
}

func (p *parser) parseDirective(raw string) error {
	if len(raw) > maxLine {
		return p.exceeded(maxLine, "bytes in a line")
	}
	l, err := parseLine(raw)
	if err != nil || l.name == "" && !l.hasValue {
		return err
	}
	if err := p.apply(l); err != nil || p.stopped {
		return err
	}
	return p.checkLists()
}

func (p *parser) finish() (*Config, []string) {
	if !p.noHosts {
		p.HostsFiles = slices.Insert(p.HostsFiles, 0, "/etc/hosts")
	}
	p.chooseResolvFile()
	p.finishServers()
	p.Domains.finish()
	p.finishRecords()
	p.Listen.finish()
	if len(p.problems) > 0 {
		return nil, p.problems
	}
	return p.Config, nil
}

// chooseResolvFile takes the newest of several files, as dnsmasq does.
func (p *parser) chooseResolvFile() {
	if p.noResolv {
		return
	}
	if len(p.resolvFiles) == 0 {
		p.ResolvFile = "/etc/resolv.conf"
		return
	}
	p.ResolvFile = p.resolvFiles[0]
	var newest os.FileInfo
	for _, name := range p.resolvFiles {
		info, err := os.Stat(name)
		if err == nil && (newest == nil || info.ModTime().After(newest.ModTime())) {
			p.ResolvFile, newest = name, info
		}
	}
}
