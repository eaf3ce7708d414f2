package problems

import (
	"strings"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestLostServices_ReadsFormat1(t *testing.T) {
	l := LoadLostServices("../datadir/testdata", false, testutil.Logger(t))
	testutil.HoldsJSON(t, l.saved, l.file.Path)
	list, pending := l.Problems("a")
	testutil.Equal(t, pending, true)
	testutil.Equal(t, list[0].Remedy, "On that host, run `berth services register -name nas -id nas-1 -address 192.0.2.7 -port 5000 "+
		"-hosts nas.lan -tag http -meta 'rack=2'`. That lacks the check: add -check-http or -check-tcp if it had one. "+
		"If you no longer need it there, run `berth doctor -dismiss "+list[0].ID+"`.")
}

func TestLostServices_ListsEachOnceAndNotConsul(t *testing.T) {
	dir, inCatalog := t.TempDir(), []*berth.ServiceInstance{{ID: "consul", Name: "consul"}, {ID: "nas", Name: "nas"}}
	for range 2 { // the host joins again, under another node ID
		l := LoadLostServices(dir, true, testutil.Logger(t))
		l.Compare(inCatalog, func(string) bool { return false })
		list, pending := l.Problems("a")
		if pending || len(list) != 1 || list[0].Service != "nas" {
			t.Errorf("got %v, pending: %v", list, pending)
		}
	}
}

// An older leader stores the dismissal itself, by the problem's ID.
func TestGiveWay_ALaterLossHasAnotherID(t *testing.T) {
	dismissed := DismissedWarnings{LostService("a", &berth.ServiceInstance{ID: "nas", Name: "nas", CreateIndex: 5})}
	later := LostService("a", &berth.ServiceInstance{ID: "nas", Name: "nas", CreateIndex: 9})
	testutil.Equal(t, len(dismissed.Filter([]Problem{later})), 1)
}

func TestRegisterCommand_KeepsTextAndHidesCredentials(t *testing.T) {
	for _, name := range testutil.OddNames {
		command := RegisterCommand(&berth.ServiceInstance{ID: name, Name: name, Meta: map[string]string{"k": name}})
		testutil.Equal(t, testutil.ShellWords(t, "bash", command)[3:], []string{"-name", name, "-meta", "k=" + name})
	}
	url := "https://admin:hunter2@nas/?token=hunter2"
	command := RegisterCommand(&berth.ServiceInstance{Tags: []string{url}, Meta: map[string]string{"url": url}})
	testutil.Equal(t, strings.Contains(command, "hunter2"), false)
}
