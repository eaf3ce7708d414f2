package main

import (
	"flag"
	"fmt"
	"slices"
	"strings"

	"berth/cmd/berth/internal/cli"
	"berth/daemon/options"
)

var docsSpecs = []cli.Spec{
	{Name: "docs config", Synopsis: "Print the reference of the configuration as Markdown", New: cli.Simple(cli.NoFlags, docsConfig)},
	{Name: "docs man", Synopsis: "Print the manual page", New: func() cli.Action { return new(docsMan) }},
}

func docsConfig(e *cli.Env, _ []string) int {
	fmt.Fprint(e.Stdout, options.Reference())
	return 0
}

// docsMan cannot use cli.Simple: the manual lists all specs, which would be an initialization cycle.
type docsMan struct{}

func (c *docsMan) Flags(*cli.FlagSet) {}

func (c *docsMan) Run(e *cli.Env, _ []string) int {
	fmt.Fprint(e.Stdout, manual())
	return 0
}

const manualDescription = `.SH DESCRIPTION
berth gives Docker containers DNS names, such as web.service.consul, that lead to their healthy instances on any host.
An agent on each host registers the containers, checks their health and serves DNS.
Start with these commands:
.TP
.B berth init
Start a cluster on this host, or join one.
.TP
.B berth status
Show this host, the cluster and the open problems.
.TP
.B berth instances
List what runs where, and its health.
.TP
.B berth explain NAME
Show how to call a service, or why a container is not registered.
.TP
.B berth doctor
Show what is wrong, with causes and remedies.
`

// manual returns the manual page berth(1).
func manual() string {
	var b strings.Builder
	fmt.Fprintf(&b, ".TH BERTH 1 \"\" \"berth %s\"\n", version)
	b.WriteString(".SH NAME\nberth \\- service discovery for Docker hosts\n")
	b.WriteString(".SH SYNOPSIS\n.B berth\ncommand [options] [arguments]\n")
	b.WriteString(manualDescription + ".SH COMMANDS\n")
	for _, s := range specs() {
		if strings.HasPrefix(s.Name, "docs") {
			continue
		}
		fmt.Fprintf(&b, ".SS \"berth %s\"\n%s.\n", roff(cli.UsageLine(s)), roff(s.Synopsis))
		for text, example := range s.Paragraphs() {
			if text = roff(text); example {
				text = ".nf\n" + text + "\n.fi"
			}
			fmt.Fprintf(&b, ".PP\n%s\n", text)
		}
		fs := cli.NewFlagSet(s.Name, s.New())
		fs.VisitAll(func(f *flag.Flag) {
			if !slices.Contains(fs.Shared, f.Name) {
				fmt.Fprintf(&b, ".TP\n.B \\-%s\n%s\n", roff(f.Name), roff(f.Usage))
			}
		})
	}
	b.WriteString(".SH ENVIRONMENT\nConfiguration keys have variables BERTH_<KEY>, with the exceptions in docs/reference/config.md; the commands read variables such as BERTH_HTTP_ADDR, then the variables of Consul, such as CONSUL_HTTP_ADDR.\n")
	b.WriteString(".SH SEE ALSO\nThe manual starts at /usr/share/doc/berth/README.md, or below /usr/local after " +
		"an installation without a package.\nPaths such as docs/reference/config.md are relative to its directory.\n")
	return b.String()
}

// roff escapes text for the manual page.
func roff(s string) string {
	s = strings.NewReplacer(`\`, `\e`, "-", `\-`).Replace(s)
	lines := strings.Split(s, "\n")
	for i, l := range lines {
		if strings.HasPrefix(l, ".") || strings.HasPrefix(l, "'") {
			lines[i] = `\&` + l
		}
	}
	return strings.Join(lines, "\n")
}
