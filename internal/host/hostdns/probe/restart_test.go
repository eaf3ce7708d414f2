package probe

import (
	"errors"
	"testing"

	"berth/internal/host/hostdns/hosttest"
)

func TestRestartEffect_NamesWhatStaysDown(t *testing.T) {
	with := func(name, policy string) string {
		return `{"Name": "/` + name + `", "HostConfig": {"RestartPolicy": {"Name": "` + policy + `"}}}`
	}
	returning := with("web", "always") + "," + with("cache", "unless-stopped")
	for name, c := range map[string]struct {
		running, live, want string
		err                 error
	}{
		"some":         {running: with("job", "on-failure") + "," + returning + "," + with("db", "no"), want: "start them: db, job."},
		"none":         {running: returning, want: "start them all again"},
		"live-restore": {running: with("db", ""), live: "true\n", want: "until you restart them too"},
		"idle":         {want: "No container"},
		"no response":  {err: errors.New("permission denied"), want: "those without a restart policy"},
	} {
		t.Run(name, func(t *testing.T) {
			b := hosttest.New(t)
			b.Programs.Missing = nil
			for command, out := range map[string]string{"container ls": "1", "container inspect": "[" + c.running + "]", "info": c.live} {
				b.Programs.Reply["docker "+LocalEngine+" "+command] = func([]string) (string, error) { return out, c.err }
			}
			hosttest.Contains(t, RestartEffect(t.Context(), b.Host), c.want)
		})
	}
}
