//go:build hosts

package lab

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"berth/test/caller/call"
)

// unexplainedLimit is how long requests may fail without berth naming the cause.
const unexplainedLimit = 10 * time.Second

type request = call.Request

// route is a name with one resolver.
type route struct {
	Call
	via string
}

// series returns what a client has sent so far, in order. The caller must not change it.
func (j *Judge) series(c *Client) map[route][]request {
	for _, line := range j.tail.NewLines(filepath.Join(j.Shared, c.Name+".requests")) {
		var r request
		if json.Unmarshal([]byte(line), &r) == nil { // or the caller was killed while it wrote
			c.sent[route{r.Call, r.Via}] = append(c.sent[route{r.Call, r.Via}], r)
		}
	}
	return c.sent
}

func describe(r request) string {
	return fmt.Sprintf("at %s, %s with %s led to %q: %s",
		r.At.Format("15:04:05.000"), r.Call, r.Via, r.Address, cmp.Or(r.Error, r.Identity+" responded"))
}

// outages returns the runs of rounds in which a request failed, each as its failed requests. A name fails also while only
// one of its addresses does.
func outages(sent []request) (runs [][]request) {
	var run []request
	for len(sent) > 0 {
		n := 1
		for n < len(sent) && sent[n].At.Equal(sent[0].At) {
			n++
		}
		if i := slices.IndexFunc(sent[:n], request.Failed); i >= 0 {
			run = append(run, sent[i])
		} else if run != nil {
			runs, run = append(runs, run), nil
		}
		sent = sent[n:]
	}
	if run != nil {
		runs = append(runs, run)
	}
	return runs
}

// faults returns what is wrong with the requests of a client on one route. explained are the times at which berth named a
// cause.
func (c *Client) faults(sent []request, explained []time.Time) (found []string) {
	if i := slices.IndexFunc(sent, request.Misdirected); i >= 0 {
		found = append(found, "misdirected: "+describe(sent[i])+", not "+sent[i].Want)
	}
	for _, run := range outages(sent) {
		began, ended := run[0].At, run[len(run)-1].At
		// An explanation may be noted a little after the last request of the outage began.
		during := func(t time.Time) bool { return t.After(began) && t.Before(ended.Add(unexplainedLimit)) }
		if run = slices.DeleteFunc(run, c.racesFallback); len(run) == 0 { // glibc shows a real outage too
			continue
		}
		first, last := run[0], run[len(run)-1]
		if took := last.At.Sub(first.At); took > unexplainedLimit && !slices.ContainsFunc(explained, during) {
			found = append(found, fmt.Sprintf("failed for %v without a named cause: %s", took.Round(time.Second), describe(first)))
		}
	}
	return found
}

// split cuts requests at these times, so that no outage spans a time in which a name was not called.
func split(sent []request, times []time.Time) (parts [][]request) {
	for _, t := range times {
		if i := slices.IndexFunc(sent, func(r request) bool { return r.At.After(t) }); i > 0 {
			parts, sent = append(parts, sent[:i]), sent[i:]
		}
	}
	return append(parts, sent)
}

// verdict reports the faults, and prints what was sent in each step.
func (j *Judge) verdict() {
	var all []request
	raced := 0
	for _, c := range j.all {
		for route, sent := range j.series(c) {
			judged := slices.DeleteFunc(slices.Clone(sent), c.racesFallback)
			all, raced = append(all, judged...), raced+len(sent)-len(judged)
			if i := slices.IndexFunc(sent, func(r request) bool { return j.unexpected(c, r) }); i >= 0 {
				j.T.Errorf("%s: %s: %s", c.Name, j.stepAt(sent[i].At).name, describe(sent[i]))
			}
			var explained []time.Time
			for _, e := range j.explained {
				if e.client == c && e.call == route.Call {
					explained = append(explained, e.at)
				}
			}
			for _, part := range split(sent, c.since) {
				for _, fault := range c.faults(part, explained) {
					j.T.Errorf("%s: %s", c.Name, fault)
				}
			}
		}
	}
	if len(all) == 0 {
		j.T.Error("no request was sent")
	}
	j.T.Logf("\n%sNot counted: %d failed lookups of musl on a host, where it races the fallback resolver.",
		j.table(all), raced)
}

// unexpected reports whether a request has failed in a clean step. The next step's fault may hit one that is under way.
func (j *Judge) unexpected(c *Client, r request) bool {
	return r.Failed() && !c.racesFallback(r) && j.stepAt(r.At).clean && j.stepAt(r.Ended).clean
}

// stepAt returns the step that was under way at a time.
func (j *Judge) stepAt(t time.Time) *step {
	later := slices.IndexFunc(j.steps, func(s step) bool { return s.began.After(t) })
	if later < 0 {
		later = len(j.steps)
	}
	return &j.steps[max(later-1, 0)]
}

func (j *Judge) table(all []request) string {
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "step\tsent\tfailed\tmisdirected\ta failure")
	for i := range j.steps {
		sent, failed, misdirected, example := 0, 0, 0, ""
		for _, r := range all {
			if j.stepAt(r.At) != &j.steps[i] {
				continue
			}
			sent++
			if r.Failed() {
				failed, example = failed+1, cmp.Or(example, describe(r))
			} else if r.Misdirected() {
				misdirected++
			}
		}
		if sent > 0 {
			fmt.Fprintf(w, "%s\t%d\t%d\t%d\t%s\n", j.steps[i].name, sent, failed, misdirected, example)
		}
	}
	w.Flush()
	return text.String()
}
