//go:build e2e

package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

// Of two hosts, the one with the primary and the only server dies. A read-only replica takes the name and gives it back.
// compose/mysql-failover/README.md has the case in which only the database dies.
func TestMariaDB_BackupOutlivesThePrimarysHost(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	d := newDatabases(t)
	primary, replica := databaseAddrs["mysql-1"], databaseAddrs["mysql-2"]
	startWith := func(id, statement string) {
		d.start(id)
		d.want(id, "SELECT 1", "1")
		cmd := exec.Command(filepath.Join(d.root, "usr/bin/mariadb"), "--no-defaults", "-u", "failover", "-psecret",
			"-h", databaseAddrs[id], fmt.Sprint("-P", d.port), "-e", statement)
		cmd.Env = d.env
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", statement, err, out)
		}
	}
	host := func(id string, backup bool, args ...string) *agent {
		service := fmt.Sprintf(`services: [{name: mysql, address: %s, port: %d, meta: {dns_backup: "%t"}, `+
			`check: {tcp: "%[1]s:%[2]d", interval: 1s}}]`, databaseAddrs[id], d.port, backup)
		a := newAgent(t, "", append([]string{"agent", "-node", id, "-data-dir", t.TempDir(), "-config", service}, args...)...)
		a.start()
		return a
	}
	const writable = "SET GLOBAL read_only = 0"
	startWith("mysql-1", writable)
	startWith("mysql-2", fmt.Sprintf("CHANGE MASTER TO MASTER_HOST='%s', MASTER_PORT=%d, MASTER_USER='repl', "+
		"MASTER_PASSWORD='repl', MASTER_CONNECT_RETRY=1; START SLAVE", primary, d.port))
	server := host("mysql-1", false, "-server", "-bootstrap-expect", "1")
	client := host("mysql-2", true, "-retry-join", fmt.Sprint("127.0.0.1:", server.lan), "-retry-interval", "200ms")
	if out, err := client.berth("wait", "-count", "2", "mysql"); err != nil {
		t.Fatalf("berth wait: %v: %s", err, out)
	}
	leadsTo := func(address string) {
		t.Helper()
		began := time.Now()
		testutil.Eventually(t, soon, 20*time.Millisecond, func() error {
			got, _, err := client.answers("mysql.service.consul", dns.TypeA)
			if len(got) > 1 {
				t.Fatalf("the name leads to both: %v", got)
			}
			if len(got) == 0 || got[0] != address {
				return fmt.Errorf("got %v, want %s: %v", got, address, err)
			}
			return nil
		})
		t.Logf("the name leads to %s after %v", address, time.Since(began).Round(time.Millisecond))
	}

	leadsTo(primary)
	_, err := d.sql(primary, "CREATE DATABASE shop; CREATE TABLE shop.orders (n INT); INSERT INTO shop.orders VALUES (1)")
	testutil.NoError(t, err)
	d.want("mysql-2", "SELECT COUNT(*) FROM shop.orders", "1")

	server.kill()
	d.run["mysql-1"].kill()
	leadsTo(replica)
	if out, _ := d.sql(replica, "INSERT INTO shop.orders VALUES (99)"); !strings.Contains(out, "read-only") {
		t.Errorf("the replica has not refused a write: %s", out)
	}

	startWith("mysql-1", writable)
	server.start()
	leadsTo(primary)
	_, err = d.sql(primary, "INSERT INTO shop.orders VALUES (2)")
	testutil.NoError(t, err)
	d.want("mysql-2", "SELECT COUNT(*) FROM shop.orders", "2")
}
