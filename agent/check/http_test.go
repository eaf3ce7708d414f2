package check

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestHTTP_AcceptStatus(t *testing.T) {
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status, err := strconv.Atoi(r.URL.Path[1:])
		if err != nil {
			<-r.Context().Done()
			return
		}
		w.Header().Set("Location", r.URL.Query().Get("to"))
		w.WriteHeader(status)
		_, _ = fmt.Fprint(w, "page")
	}))
	defer srv.Close()
	runners := NewRunners(Config{})
	defer runners.Close()
	for _, c := range []struct{ path, accept, status, output string }{
		{"/401", "", "critical", "401 Unauthorized (if that is its login, add 401 to NAME) Output: page"},
		{"/403", "401", "critical", "403 Forbidden (if that is its login, add 403 to NAME) Output: page"},
		{"/401", "401", "passing", "401 Unauthorized Output: page"},
		{"/200", "401", "passing", "200 OK Output: page"},
		{"/404", "401", "critical", "404 Not Found Output: page"},
		{"/429", "401", "warning", "429"},
		{"/429", "4xx", "passing", "429"},
		{"/302?to=/500", "302", "passing", "302 Found"},
		{"/302?to=/500", "301", "critical", "500"},
		{"/301?to=/401", "401", "passing", "401"},
		{"/301?to=/302%3Fto=/500", "302", "passing", "302 Found"},
		{"/hang", "401", "critical", "exceeded"},
	} {
		def := &berth.CheckDefinition{AcceptStatus: berth.StatusList{c.accept}, AcceptName: "NAME"}
		def.HTTP = srv.URL + c.path
		if c.path == "/hang" {
			def.Timeout = short
		}
		runner, err := runners.New(def, false)
		testutil.NoError(t, err)
		expect(t, runner.Run(t.Context()), c.status, c.output)
	}
}
