package problems

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

var update = flag.Bool("update", false, "write the table of kinds in docs/reference/problems.md")

func TestKinds_Page(t *testing.T) {
	const path = "../../docs/reference/problems.md"
	want := "| kind | open while |\n|---|---|\n"
	for _, k := range slices.Sorted(maps.Keys(table)) {
		if k == k.Listed() {
			want += fmt.Sprintf("| `%s` | %s |\n", k, table[k].openWhile)
		}
	}
	page, err := os.ReadFile(path)
	testutil.NoError(t, err)
	section := regexp.MustCompile(`\| kind \|.*\n(\|.*\n)+`)
	if *update {
		testutil.NoError(t, os.WriteFile(path, section.ReplaceAllLiteral(page, []byte(want)), 0o644))
	} else if string(section.Find(page)) != want {
		t.Error("docs/reference/problems.md is outdated: run go test ./internal/problems -update")
	}
}

func TestKinds_RowsAreComplete(t *testing.T) {
	for k, r := range table {
		if r.severity == "" || table[k.Listed()].openWhile == "" {
			t.Errorf("%s lacks its severity, or its line for the manual", k)
		}
		os.Expand(r.what+" "+r.remedy, func(name string) string {
			if !slices.Contains([]string{"node", "service", "container", "datacenter", "id"}, name) {
				t.Errorf("%s: $%s is no field of a problem", k, name)
			}
			return ""
		})
	}
}

// Alerts and notified.json refer to the IDs of 0.2.0.
func TestKinds_KeepTheirIDs(t *testing.T) {
	for kind, topic := range map[Kind]string{
		KindServiceDown: "service", KindServiceDegraded: "service", KindHostSilent: "host", KindHostCheck: "host",
		KindMisspeltLabel: "container", KindIgnoredLabel: "container", KindUnregistered: "container",
		KindOverdue: "container", KindNameCollision: "collision", kindFailedStart: "crash",
		KindDockerDenied: "docker-unreachable", KindDiskFull: "disk-full",
	} {
		testutil.Equal(t, kind.New(Problem{}, "A").ID, topic+"-ca978112ca") // SHA-256 of "a"
	}
	testutil.Equal(t, kindCutOff.New(Problem{}).ID, "no-leader")
}

func TestKinds_NamesStayText(t *testing.T) {
	p := KindServiceDegraded.New(Problem{Service: "$node %s", Node: "a"})
	testutil.Equal(t, p.What, "$node %s is degraded")
	if !strings.Contains(p.Remedy, "`berth instances '$node %s'`") {
		t.Errorf("not quoted: %s", p.Remedy)
	}
}

func TestHealth(t *testing.T) {
	cause := errors.New("cause")
	for want, findings := range map[string][]Finding{
		"[] []":                          append(KindOverload.If(nil), KindInMemory.If(cause)...),
		"[] [cause; see `berth doctor`]": KindDockerUnreachable.If(cause),
		"[cause] []":                     KindDockerDenied.If(cause),
		"[] [taken. Free it.]":           {{Kind: KindPort53, Why: "taken", Remedy: "Free it."}},
		"[no leader] []":                 append(KindStaleReplica.If(cause), Finding{Kind: KindNoLeader, Why: "no leader"}),
		"[a: b. C] []":                   Unhealthy([]string{"a: b. C"}),

		"[] [The scheduled backup on this host failed; see `berth doctor`]": KindBackupFailed.If(cause),
	} {
		testutil.Equal(t, fmt.Sprint(Health(findings)), want)
	}
}

func TestReport_HasEachIDOnce(t *testing.T) {
	var r Report
	r.Add("a", []Finding{{Kind: KindOverload, Why: "checks"}, {Kind: KindOverload, Why: "connections"}})
	testutil.Equal(t, len(r.Problems), 1)
	testutil.Equal(t, r.Problems[0].Why, "checks")
}
