package browser

import (
	"fmt"
	"testing"
	"time"

	"berth/internal/testkit/dockertest"
	"berth/internal/testkit/testutil"
)

// The only container of a service exits with status 1. The page says so until somebody who may
// write the service dismisses the crash.
func TestCrash_ShownUntilDismissed(t *testing.T) {
	const management, reader = "11111111-1111-1111-1111-111111111111", "22222222-2222-2222-2222-222222222222"
	engine := dockertest.Shared(t)
	a := startServer(t, "host-1", engine.Host(), "-hcl", fmt.Sprintf(
		`acl { enabled = true, default_policy = "deny", tokens { initial_management = %q } }`, management))
	a.token = management
	testutil.Eventually(t, soon, 10*time.Millisecond, func() error {
		_, err := a.try("PUT", "/v1/acl/token", map[string]any{
			"SecretID": reader, "Policies": []any{map[string]string{"Name": "builtin/global-read-only"}},
		})
		return err
	})
	signIn := func(token string) *page {
		p := newPage(t, a.url, "")
		p.fill("ACL token", token)
		p.clickAndLoad("Sign in")
		p.until(`document.querySelector("main h1")`)
		return p
	}
	p := signIn(management)
	p.headline("Everything is healthy")

	// The second server on the same port fails, and the program exits with status 1.
	engine.Docker("run", "-d", "--name", "pay-1", "-p", "8080", "-l", "SERVICE_NAME=pay",
		dockertest.Image, "8080", "8080")
	p.headline("One thing is broken")
	p.says("Container pay-1 crashed on host-1")
	p.says("exited with code 1")
	p.says("Down: pay")
	p.counts("Services 1")
	p.picture("crash")
	p.size(360, 800)
	p.whole("crash-360")
	p.click("Container pay-1 crashed on host-1")
	p.says("No instance is registered.")

	other := signIn(reader)
	other.says("your token lacks service:write for pay")
	testutil.Equal(t, value[bool](other, `document.querySelector(".problems button") === null`), true)
	other.picture("crash-reader")

	p.show("")
	p.click("Remedy") // the page is still as narrow as a phone
	p.click("Dismiss...")
	p.click("Dismiss")
	p.headline("Everything is healthy")
	p.counts("")
}
