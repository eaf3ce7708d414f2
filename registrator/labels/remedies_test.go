package labels

import (
	"fmt"
	"strings"
	"testing"

	"berth"
	"berth/internal/problems"
)

// diagnose returns what explain and doctor say of a container.
func diagnose(t *testing.T, change func(*Options), text string) (berth.ContainerReport, []problems.Problem) {
	return diagnoseResult(testReader(t, change).read(parseRouted(t, text)))
}

func diagnoseResult(r Result) (berth.ContainerReport, []problems.Problem) {
	report := berth.ContainerReport{Name: "c", State: "running", Reason: r.Reason, Detail: r.Detail, Ports: r.Ports,
		Named: r.Named, Misspelt: r.Misspelt, Unusable: r.Unusable}
	Advise(&report)
	Advise(&report) // the agent does so again
	var doctor problems.Report
	doctor.AddContainers("host", []berth.ContainerReport{report}, nil, nil)
	return report, doctor.Problems
}

func TestRemedy_OpensALoopbackPortOnlyForALabel(t *testing.T) {
	for keys, want := range map[string]struct{ opens, problem bool }{
		"":                                      {},
		"expose 5500\nenv SERVICE_NAME=XEPDB1":  {},
		"env SERVICE_NAME=XEPDB1":               {},
		"publish 80>80\nlabel SERVICE_NAME=web": {},
		"publish 80>80\nlabel SERVICE_80_NAME=web": {},
		"env SERVICE_1521_NAME=db":                 {problem: true},
		"publish 80>80\nenv SERVICE_1521_NAME=db":  {problem: true},
		"label SERVICE_1521_NAME=db":               {true, true},
		"label SERVICE_NAME=db":                    {true, true},
	} {
		report, found := diagnose(t, newInstallation, "publish 127.0.0.1:1521>1521\n"+keys)
		said := strings.ToLower(fmt.Sprint(report, found))
		if strings.Contains(said, "publish ") != want.opens || strings.Contains(said, " -p ") != want.opens || len(found) > 0 != want.problem {
			t.Errorf("%q: %s", keys, said)
		}
	}
}

func TestRemedy_ForAContainerThatPublishesNothing(t *testing.T) {
	const internal = "network closed 172.18.0.2\nwant 8081>8080\n"
	for text, want := range map[string]string{
		named:                            ignoreWorker,
		named + "expose 80\nexpose 9090": ignoreWorker,
		"label SERVICE_NAME=web":         ignoreWorker,
		internal + named:                 "Add the container to a network without `internal: true`",
		internal + named + "expose 80":   "Add the container to a network without `internal: true`",
	} {
		report, found := diagnose(t, newInstallation, text)
		if len(found) != 1 || !strings.HasPrefix(found[0].Remedy, want) || !strings.HasPrefix(report.Remedy, want) ||
			want != ignoreWorker && strings.Contains(report.Try+report.Detail, "-p") {
			t.Errorf("%q: %+v\n%+v", text, report, found)
		}
	}
	if report, _ := diagnose(t, nil, mapped+named); strings.Contains(fmt.Sprint(report), "SERVICE_IGNORE") {
		t.Errorf("the advice for one port would remove the other: %+v", report)
	}
}

func TestDoctor_ShowsASuggestionWholeOrNotAtAll(t *testing.T) {
	for _, size := range []int{100, 500, 5000} {
		tag := strings.Repeat("x", size) + "  y?; z"
		_, found := diagnose(t, nil, mapped+named+`label SERVICE_TAGS=["`+tag+`", "tls=true"]`)
		want := "did you mean SERVICE_TAGS=" + tag + ",tls=true?"
		if size == 5000 {
			want = "a list has only commas; see `berth explain`"
		}
		if !strings.HasSuffix(found[0].Why, want) {
			t.Errorf("%d bytes: %s", size, found[0].Why)
		}
	}
}

func TestRemedy_ForANameThatTheImageIgnores(t *testing.T) {
	for _, x := range []struct{ image, own, want string }{
		{"label SERVICE_IGNORE=true", named, "label SERVICE_IGNORE with an empty value"},
		{"env SERVICE_8080_IGNORE=true", "label SERVICE_NAME=web", "label SERVICE_8080_IGNORE with an empty value"},
		{"label SERVICE_IGNORE=true", named + "label SERVICE_IGNORE=", ""},
		{"label SERVICE_IGNORE=true", "", ""},
		{"label SERVICE_9090_IGNORE=true", "label SERVICE_NAME=web", ""},
		{named, "label SERVICE_IGNORE=true", ""},
	} {
		_, found := diagnoseResult(testReader(t, newInstallation).read(withImage(t, x.image, x.own)))
		if len(found) > 0 == (x.want == "") || !strings.Contains(fmt.Sprint(found), x.want) {
			t.Errorf("%q: %+v", x, found)
		}
	}
}

func TestRemedy_AMisspeltTagIsNotWhyAPortIsUnpublished(t *testing.T) {
	const container = "expose 80\nlabel SERVICE_NAME=web\n"
	want, _ := diagnose(t, newInstallation, container)
	if got, _ := diagnose(t, newInstallation, container+"label SERVICE_TGAS=a"); got.Advice != want.Advice || len(got.Misspelt) != 1 {
		t.Errorf("got %+v, want %+v", got, want.Advice)
	}
}
