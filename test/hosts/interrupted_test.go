//go:build hosts

package hosts

import (
	"strings"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testutil"
)

// killAtRestart kills the next command that restarts a unit, as soon as systemd has its job.
const killAtRestart = `cat >/usr/local/sbin/systemctl <<'END'
#!/bin/sh
[ "$1" = restart ] || exec /usr/bin/systemctl "$@"
rm "$0"
/usr/bin/systemctl --no-block "$@"
kill -9 $PPID
END
chmod +x /usr/local/sbin/systemctl`

// TestInit_AfterTrouble has what the simulation in hostinit lacks: systemd's jobs, real ports, and a masked unit.
func TestInit_AfterTrouble(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	l.BuildPackage()
	l.ShareCompose()
	h := l.NewHost(1)
	h.Install()
	reset := func(then string) {
		h.Sh("systemctl stop berth; rm -rf /var/lib/berth /etc/berth/zz*; " + then)
	}
	says := func(script, want string) string {
		t.Helper()
		out, _ := h.Try(script) // the text decides
		if !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
			t.Errorf("%s: want %q in\n%s", script, want, out)
		}
		return out
	}

	reset("systemctl mask berth")
	says("berth init -dry-run", "since berth.service is masked")
	says("berth init", "systemctl unmask berth")

	reset("systemctl unmask berth; systemctl start berth")
	h.Sh("cd /etc/berth; echo 'acl: {default_policy: allow}' >zzz.yaml; echo 'log_level: info' >zzzz.yaml")
	says("berth init", "/etc/berth/zzz.yaml is read after")

	// systemd goes on trying an agent that cannot start.
	reset(`printf '[Service]\nExecStart=\nExecStart=/bin/false\n' >/run/systemd/system/berth.service.d/broken.conf
		systemctl daemon-reload; systemctl start berth || true`)
	says("berth init", "All changes were undone")
	h.Sh("rm /run/systemd/system/berth.service.d/broken.conf; systemctl daemon-reload")
	h.Await("systemctl is-active berth")

	// The first run dies as soon as systemd has its job, and the second one begins between two agents.
	reset("systemctl start berth")
	h.Await("berth kv put colour blue")
	h.Sh(killAtRestart)
	says("berth init || berth init", "is a server of a secured cluster")
	testutil.Equal(t, strings.TrimSpace(h.Sh("berth kv get colour; berth snapshot save /root/backup.snap >/dev/null")), "blue")

	// This time the agent comes up without its certificate, and the user asks the doctor first.
	reset("systemctl start berth")
	h.Await("berth kv get -recurse")
	h.Sh(killAtRestart)
	h.Sh("! berth init")
	h.Await("berth doctor | tr -s ' \\n' ' ' | grep 'was interrupted here, just repeat'")
	says("berth init", "is a server of a secured cluster")

	// The package's server now listens where the backup's one did.
	reset("systemctl start berth")
	h.Await("berth kv get -recurse")
	if out := says("berth recover -yes /root/backup.snap", "becomes the only server"); strings.Contains(out, "gossip key") {
		t.Errorf("the key has not changed:\n%s", out)
	}
}
