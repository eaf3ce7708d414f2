package image

import (
	"os"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestChooseUser(t *testing.T) {
	self := User{os.Getuid(), os.Getgid()}
	for name, c := range map[string]struct {
		container
		want User
	}{
		"new":           {container{}, consulUser},
		"Consul's data": {container{files: map[string]string{"/d/node-id": ""}}, consulUser},
		"berth's data":  {container{files: map[string]string{"/d/berth.data/lock": ""}}, self},
		"variables":     {container{env: []string{"CONSUL_UID=7", "CONSUL_GID=root"}}, User{7, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			m := c.create(t)
			u, err := m.chooseUser(m.root + "/d")
			testutil.NoError(t, err)
			testutil.Equal(t, u, c.want)
		})
	}
	if _, err := (&Image{environ: []string{"CONSUL_UID=-1"}}).chooseUser(""); err == nil {
		t.Error("CONSUL_UID=-1 is accepted, which would keep root")
	}
}

func TestHandOver_TakesOnlyWhatTheAgentNeeds(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("needs root")
	}
	m := container{dropIn: true, files: map[string]string{
		"/consul/config/a.json": "", "/consul/data/node-id": "", "/etc/passwd": "",
	}}.create(t)
	m.handOver(consulUser, m.root+"/etc")
	m.handOver(consulUser, m.root+"/var/new")
	for path, want := range map[string]int{
		"/consul/config": 0, "/consul/data": 100, "/consul/data/node-id": 0, "/etc": 0, "/var/new": 100,
	} {
		info, err := os.Stat(m.root + path)
		testutil.NoError(t, err)
		if got := owner(info).UID; got != want {
			t.Errorf("%s belongs to %d, want %d", path, got, want)
		}
	}
}
