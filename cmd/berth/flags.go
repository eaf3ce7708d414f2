package main

import (
	"errors"
	"flag"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"berth/internal/client"
	"berth/internal/text/duration"
)

// flagSet has the flags of a command.
type flagSet struct {
	*flag.FlagSet
	client *client.Flags // nil for commands that do not ask an agent
	shared []string      // names of the flags that http, datacenter and server add
	format outputFormat
}

// http adds the flags for commands that ask an agent. Call it before you add others.
func (f *flagSet) http() {
	f.client = new(client.Flags)
	f.client.Define(f.FlagSet)
	f.VisitAll(func(x *flag.Flag) { f.shared = append(f.shared, x.Name) })
	f.shared = append(f.shared, "datacenter", "stale")
}

// datacenter adds the flag that selects a datacenter to those of http.
func (f *flagSet) datacenter(usage string) {
	f.StringVar(&f.client.Datacenter, "datacenter", "", usage)
}

// server adds the flags for commands that read from servers.
func (f *flagSet) server() {
	f.http()
	f.datacenter("datacenter to query; empty is the agent's own")
	f.BoolVar(&f.client.Stale, "stale", false, "allow a stale read instead of querying the leader")
}

// given tells whether the command line has a flag, even with an empty value.
func (f *flagSet) given(name string) bool {
	found := false
	f.Visit(func(x *flag.Flag) { found = found || x.Name == name })
	return found
}

// DurationVar replaces that of package flag, which knows neither days nor weeks.
func (f *flagSet) DurationVar(to *time.Duration, name string, value time.Duration, usage string) {
	*to = value
	f.Var((*durationFlag)(to), name, usage)
}

type durationFlag time.Duration

func (d *durationFlag) String() string { return time.Duration(*d).String() }

func (d *durationFlag) Set(text string) error {
	value, err := duration.Parse(text)
	*d = durationFlag(value)
	return err
}

// lasting adds the flag for the duration of a maintenance.
func (f *flagSet) lasting(to *time.Duration) {
	f.Func("for", "duration, such as 30m; the default is until -end", func(text string) (err error) {
		if *to, err = duration.Parse(text); err != nil || *to <= 0 {
			return errors.New("use a duration such as 30m")
		}
		return nil
	})
}

// words is a flag that may be repeated.
type words []string

func (w *words) String() string { return "" }

func (w *words) Set(text string) error {
	*w = append(*w, text)
	return nil
}

// pairs is a flag key=value that may be repeated.
type pairs map[string]string

func (p *pairs) String() string { return "" }

func (p *pairs) Set(text string) error {
	k, v, ok := strings.Cut(text, "=")
	if !ok {
		k, v, ok = strings.Cut(text, ":")
	}
	if !ok || k == "" {
		return errors.New("write it as key=value")
	}
	if *p == nil {
		*p = pairs{}
	}
	(*p)[k] = v
	return nil
}

func (p pairs) add(q url.Values, name, sep string) {
	for _, k := range slices.Sorted(maps.Keys(p)) {
		q.Add(name, k+sep+p[k])
	}
}
