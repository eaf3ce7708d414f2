package daemon_test

import (
	"os"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

// 0.4.0 wrote both data directories after the only server was lost. The client has heard of web from c2 since, and the
// new server has a staged recovery from the last backup, but has not started.
func TestRecovery_FromTheDataOf040(t *testing.T) {
	const fixtures, c2 = "../internal/datadir/testdata/3d74164/", "127.251.1.4"
	simulate(t, func(c *cluster) {
		c.prepare(1, 1)
		server, client := c.servers[0], c.clients[0]
		testutil.NoError(c.t, os.CopyFS(server.dir, os.DirFS(fixtures+"server")))
		testutil.NoError(c.t, os.CopyFS(client.dir, os.DirFS(fixtures+"client")))

		client.start()
		c.within(usual, client.resolves("blue.web.service", c2), client.resolves("db.service", c2))

		server.start()
		c.within(usual, server.holds("kept", 3), server.sees("c1", berth.MemberAlive), client.writes())
	})
}
