package localsocket

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/apitypes"
	"berth/internal/join/enroll"
	"berth/internal/join/recovery"
	"berth/internal/testkit/testutil"
)

// socketDir makes a directory whose path is short enough for sockets.
func socketDir(t *testing.T) string {
	dir, err := os.MkdirTemp("", "socket")
	testutil.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// staleFile stands in for the socket of an earlier run.
func staleFile(t *testing.T, name string) string {
	file := filepath.Join(socketDir(t), name)
	testutil.NoError(t, os.WriteFile(file, nil, 0o644))
	return file
}

func mode(t *testing.T, file string) os.FileMode {
	info, err := os.Stat(file)
	testutil.NoError(t, err)
	return info.Mode().Perm()
}

// request waits for the socket, and returns the status and body of the response.
func request(t *testing.T, file, method, path string) string {
	t.Helper()
	var c net.Conn
	testutil.Eventually(t, 30*time.Second, time.Millisecond, func() (err error) {
		c, err = net.Dial("unix", file)
		return err
	})
	defer func() { _ = c.Close() }()
	_, err := fmt.Fprintf(c, "%s %s HTTP/1.0\r\n\r\n", method, path)
	testutil.NoError(t, err)
	response, err := http.ReadResponse(bufio.NewReader(c), nil)
	testutil.NoError(t, err)
	body, err := io.ReadAll(response.Body)
	testutil.NoError(t, err)
	return strings.TrimSpace(fmt.Sprint(response.StatusCode, " ", string(body)))
}

// agent has a token, and an API that responds with the request's path.
type agent struct{ Recovery }

func (agent) Keep(ctx context.Context)        { <-ctx.Done() }
func (agent) ForRequest(*http.Request) string { return "secret" }
func (agent) Ready(bool) bool                 { return true }
func (agent) Status() enroll.Status           { return enroll.Status{} }
func (agent) SaveOwn(io.Writer) error         { return errors.New("no state") }

func (agent) ServeHTTP(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, r.URL.Path) }

func (agent) HostHandler(token func(*http.Request) string, readOnly bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprint(w, token(r), ", read-only ", readOnly)
	})
}

func TestAdmin_Routes(t *testing.T) {
	t.Parallel()
	file, responded := staleFile(t, enroll.AdminSocket), make(chan struct{})
	testutil.Start(t, Admin{
		Log: testutil.Logger(t), DataDir: filepath.Dir(file), ACLReset: agent{}, Recovery: agent{}, Enrollment: agent{},
		Token: agent{}, Leave: func() { <-responded },
	}.Run)
	testutil.Equal(t, request(t, file, "PUT", "/other"), "200 /other")
	testutil.Equal(t, mode(t, file), os.FileMode(0o600))
	testutil.Equal(t, request(t, file, "GET", recovery.PathOwn), "409 no state")
	testutil.Equal(t, strings.Contains(request(t, file, "GET", enroll.PathStatus), `"RootCLI":true`), true)
	testutil.Equal(t, request(t, file, "POST", enroll.PathLeave), "200")
	responded <- struct{}{}
}

func TestCLI_TheGroupOnlyReads(t *testing.T) {
	t.Setenv("RUNTIME_DIRECTORY", "")
	group, err := user.LookupGroupId(strconv.Itoa(os.Getgid())) // it stands in for docker
	if err != nil {
		t.Skip("the socket needs a group by name, and this user's has none: ", err)
	}
	root, readers := staleFile(t, enroll.CLISocket), staleFile(t, "readers")
	c := OpenCLI(filepath.Dir(root), testutil.Logger(t))
	c.readers, err = listenForGroup(readers, group.Name)
	testutil.NoError(t, err)
	testutil.Equal(t, []os.FileMode{mode(t, root), mode(t, readers)}, []os.FileMode{0o600, 0o660})
	testutil.Start(t, func(ctx context.Context) error { return c.Serve(ctx, agent{}, agent{}) })
	testutil.Equal(t, request(t, root, "GET", "/"), "200 secret, read-only false")
	testutil.Equal(t, request(t, readers, "GET", "/"), "200 secret, read-only true")
}

func TestServeHealth_HidesTheRestOfTheAPI(t *testing.T) {
	t.Parallel()
	file, log := filepath.Join(socketDir(t), "health"), testutil.Logger(t)
	testutil.Start(t, func(ctx context.Context) error { return ServeHealth(ctx, file, HealthRoutes(agent{}), log) })
	testutil.Equal(t, request(t, file, "GET", "/v1/status/health"), "200 /v1/status/health")
	testutil.Equal(t, request(t, file, "GET", "/v1/kv/a"), "404 404 page not found")
}

func TestServeUnit_RespondsWithTheResultOfTheReload(t *testing.T) {
	t.Parallel()
	for want, err := range map[string]error{"200": nil, "400 bad option": errors.New("bad option")} {
		file, log := staleFile(t, "reload"), testutil.Logger(t)
		reload := func() (*apitypes.Reloaded, error) { return nil, err }
		testutil.Start(t, func(ctx context.Context) error { return ServeUnit(ctx, file, reload, log) })
		testutil.Equal(t, request(t, file, "PUT", "/"), want)
	}
}

// A part that returns early would end the agent.
func TestSockets_WaitIfTheyCannotBeOpened(t *testing.T) {
	t.Setenv("RUNTIME_DIRECTORY", "")
	synctest.Test(t, func(t *testing.T) {
		missing, log := filepath.Join(t.TempDir(), "no", "such"), testutil.Logger(t)
		for _, run := range []func(context.Context) error{
			Admin{Log: log, DataDir: missing}.Run,
			func(ctx context.Context) error { return CLI{}.Serve(ctx, nil, nil) },
			func(ctx context.Context) error { return OpenCLI(missing, log).Serve(ctx, agent{}, agent{}) },
			func(ctx context.Context) error { return ServeHealth(ctx, missing, nil, log) },
		} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			testutil.NoError(t, run(ctx))
			testutil.Equal(t, ctx.Err() != nil, true)
			cancel()
		}
	})
}
