package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gopkg.in/yaml.v3"

	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"
)

// query is one expression of the dashboard or of the alerts. texts are shown to people, with labels of the result in them.
type query struct {
	where, expr string
	texts       []string
}

// Every metric and every label in the dashboard and in the alerts is one that an agent shows.
func TestLive_DashboardAndAlertsKnowTheMetrics(t *testing.T) {
	engine := enginetest.New()
	socket := filepath.Join(t.TempDir(), "docker.sock")
	engine.Serve(t, socket)
	engine.Run(enginetest.Container{Name: "web", Exposed: []string{"80/tcp"}})
	a := startLive(t, "-docker", "unix://"+socket, "-dns-port", "18600", "-recursor", "127.0.0.1:9",
		"-config", `{checks: [{name: own, tcp: "localhost:1", interval: 1s, timeout: 1s}]}`)
	known := map[string]map[string]bool{}
	testutil.Eventually(t, 20*time.Second, 50*time.Millisecond, func() error {
		a.run("resolve", "nosuch.service.consul")
		a.want("kv", "put", "colour", "blue")
		known = series(a.get("/v1/agent/metrics?format=prometheus"))
		for _, late := range []string{"berth_problem", "berth_docker_containers", "berth_check_run_seconds_count", "berth_dns_replies_total", "consul_raft_commitTime_sum"} {
			if known[late] == nil {
				return fmt.Errorf("no %s", late)
			}
		}
		return nil
	})
	known["ALERTS"] = map[string]bool{"alertname": true, "alertstate": true} // Prometheus makes it
	all := append(dashboard(t), alerts(t)...)
	if len(all) < 40 {
		t.Fatalf("only %d queries were found", len(all))
	}
	for _, q := range all {
		labels := map[string]bool{"job": true, "instance": true} // Prometheus adds them
		for _, name := range metricNames.FindAllString(inQuotes.ReplaceAllString(q.expr, ""), -1) {
			if known[name] == nil {
				t.Errorf("%s: no agent has the metric %s", q.where, name)
			}
			for l := range known[name] {
				labels[l] = true
			}
		}
		for _, l := range usedLabels(q) {
			if !labels[l] {
				t.Errorf("%s: no metric there has the label %s", q.where, l)
			}
		}
	}
}

var (
	metricNames  = regexp.MustCompile(`\b(?:(?:berth|consul|process|go)_\w+|ALERTS)\b`)
	inQuotes     = regexp.MustCompile(`"[^"]*"`)
	matchers     = regexp.MustCompile(`(\w+) *(?:=~|!~|!=|=) *"`)
	groupings    = regexp.MustCompile(`\b(?:by|on|group_left) *\(([\w, ]*)\)|^label_values\(.*, (\w+)\)$`)
	placeholders = regexp.MustCompile(`{{ *(?:\$labels\.)?(\w+) *}}`)
)

// series has the labels of each metric in Prometheus' text.
func series(text string) map[string]map[string]bool {
	out := map[string]map[string]bool{}
	for line := range strings.Lines(text) {
		name, _, _ := strings.Cut(strings.Fields(line)[0], "{")
		if out[name] == nil {
			out[name] = map[string]bool{}
		}
		for _, m := range matchers.FindAllStringSubmatch(line, -1) {
			out[name][m[1]] = true
		}
	}
	return out
}

func usedLabels(q query) []string {
	var out []string
	for _, m := range matchers.FindAllStringSubmatch(q.expr, -1) {
		out = append(out, m[1])
	}
	for _, m := range groupings.FindAllStringSubmatch(q.expr, -1) {
		out = append(out, strings.FieldsFunc(m[1]+m[2], func(r rune) bool { return r == ',' || r == ' ' })...)
	}
	for _, m := range placeholders.FindAllStringSubmatch(strings.Join(q.texts, " "), -1) {
		out = append(out, m[1])
	}
	return slices.Compact(out)
}

func dashboard(t *testing.T) (out []query) {
	t.Helper()
	text, err := os.ReadFile("../../packaging/grafana/berth.json")
	testutil.NoError(t, err)
	var d struct {
		Templating struct {
			List []struct{ Name, Definition string }
		}
		Panels []struct {
			Title   string
			Targets []struct{ Expr, LegendFormat string }
		}
	}
	testutil.NoError(t, json.Unmarshal(text, &d))
	for _, v := range d.Templating.List {
		out = append(out, query{where: "variable " + v.Name, expr: v.Definition})
	}
	for _, p := range d.Panels {
		for _, x := range p.Targets {
			out = append(out, query{"panel " + p.Title, x.Expr, []string{x.LegendFormat}})
		}
	}
	return out
}

func alerts(t *testing.T) (out []query) {
	t.Helper()
	text, err := os.ReadFile("../../packaging/prometheus/berth.rules.yml")
	testutil.NoError(t, err)
	var f struct {
		Groups []struct {
			Rules []struct {
				Alert, Expr string
				Annotations struct{ Summary, Description string }
			}
		}
	}
	testutil.NoError(t, yaml.Unmarshal(text, &f))
	page, err := os.ReadFile("../../docs/reference/monitoring.md")
	testutil.NoError(t, err)
	for _, r := range f.Groups[0].Rules {
		if r.Alert == "" {
			out = append(out, query{"a recording rule", r.Expr, nil})
			continue
		}
		if r.Annotations.Summary == "" || r.Annotations.Description == "" {
			t.Errorf("%s does not say what happened and what to do", r.Alert)
		}
		if !strings.Contains(string(page), "`"+r.Alert+"`") {
			t.Errorf("docs/reference/monitoring.md does not name %s", r.Alert)
		}
		out = append(out, query{r.Alert, r.Expr, []string{r.Annotations.Summary, r.Annotations.Description}})
	}
	return out
}
