//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
	"berth/registrator/enginetest"
)

func TestTraefik_ReferenceFollowsAnotherHostsDefinition(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	engine, a := scripted(t, "-dev")
	engine.Run(enginetest.Container{
		Labels: map[string]string{"SERVICE_NAME": "site", "traefik.http.routers.r.middlewares": "login@docker"},
		Ports: map[string][]enginetest.Binding{
			"80/tcp": {{HostIP: "0.0.0.0", HostPort: fmt.Sprint(testutil.FreePort(t))}},
		},
	})
	for _, step := range [][2]string{{"other", "docker"}, {"login", "consulcatalog"}, {"other", "docker"}} {
		_, err := a.put("/v1/catalog/register", `{"Node":"ext","Address":"127.0.0.2","Service":{"Service":"auth",
			"Tags":["traefik.http.middlewares.`+step[0]+`.basicauth.users=a:b"]}}`)
		testutil.NoError(t, err)
		testutil.Eventually(t, soon, 10*time.Millisecond, func() error {
			if body, err := a.get("/v1/catalog/service/site"); !strings.Contains(string(body), "=login@"+step[1]) {
				return fmt.Errorf("want login@%s: %s, %v", step[1], body, err)
			}
			return nil
		})
	}
}
