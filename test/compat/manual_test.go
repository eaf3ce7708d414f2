//go:build programs

package compat

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"

	"berth/internal/testkit/testutil"
)

// The manual's example of consul-template works with the guide's policy, and prints what the page shows.
func TestConsulTemplate_TheManualsExample(t *testing.T) {
	t.Parallel()
	page := testutil.ReadPage(t, "../..", "docs/reference/watches.md#consul-template")
	example := regexp.MustCompile("(?s)```sh hosts\n(.*?)```\n```output\n(.*?)```").FindStringSubmatch(page)
	a := guarded(t)
	for id, status := range map[string]string{"10.0.0.2": "passing", "10.0.0.3": "passing", "10.0.0.4": "critical"} {
		noError(t, a.Agent().ServiceRegister(&api.AgentServiceRegistration{
			ID: id, Name: "web", Address: id, Port: 8080, Check: &api.AgentServiceCheck{TTL: "1h", Status: status},
		}))
	}
	dir := filepath.Dir(writeFile(t, "app.token", a.token(t, rightsOfDiscovery)+"\n"))
	path := filepath.Dir(program(t, "consul-template")) + ":" + os.Getenv("PATH")
	eventually(t, 20*time.Second, func() error { // until the instances are in the catalog
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", example[1])
		cmd.Dir, cmd.Env = dir, []string{"PATH=" + path, "CONSUL_HTTP_ADDR=" + a.addr()}
		if out, err := cmd.CombinedOutput(); err != nil || string(out) != example[2] {
			return fmt.Errorf("the example prints\n%s\nand the page shows\n%s\nerror: %v", out, example[2], err)
		}
		return nil
	})
}
