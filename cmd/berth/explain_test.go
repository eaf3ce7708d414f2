package main

import (
	"io"
	"strings"
	"testing"
	"unicode/utf8"

	"berth/internal/testkit/testutil"
)

func TestExplain_OneContainer(t *testing.T) {
	r := newFakeAgent(t, map[string]string{"GET /v1/catalog/explain?container=web": `[{"Node":"app-1","Containers":[
 {"Container":"0123456789abcdef","Name":"/web","Image":"my/web:1","State":"running","Health":"healthy","Network":"bridge: the only one","Ports":[
  {"Port":"8080/tcp","ServiceID":"web-1","Service":"web","Address":"10.0.0.1:32768","Tags":["blue","traefik.http.routers.a.rule=Host(a, b)","v2"],"Status":"passing",
   "Names":["shop.lan (leads to traefik)","web.container.consul"],"Checks":["service:web-1 (http) is passing"],"From":{"name":"label SERVICE_8080_NAME"}},
  {"Port":"9090/tcp","Reason":"not-published","Title":"The port is not published","Remedy":"Publish it.","Try":"docker run -p 9090 ...","Detail":"no -p"}],
  "Dropped":["label SERVICE_WEIGHT=x: want a number"],"Hints":["label SERVICE_TAG: did you mean SERVICE_TAGS?"]}]}]`}).ask(t, "explain", "/web")
	testutil.Equal(t, r.status, 0)
	testutil.Equal(t, r.stdout, `Container:      web (0123456789ab)
Host:           app-1
Image:          my/web:1
State:          running (healthy)
Network:        bridge: the only one

Port:           8080/tcp
Service:        web
ID:             web-1
Address:        10.0.0.1:32768
Also named:     shop.lan (leads to traefik), web.container.consul
Tags:           blue,v2
Tag:            traefik.http.routers.a.rule=Host(a, b)
Status:         passing
Check:          service:web-1 (http) is passing
Taken:          name from label SERVICE_8080_NAME

Port:           9090/tcp
Not registered: The port is not published (not-published)
Detail:         no -p
Remedy:         Publish it.
Try:            docker run -p 9090 ...

Hint:           label SERVICE_TAG: did you mean SERVICE_TAGS?
Not taken:      label SERVICE_WEIGHT=x: want a number
`)
}

// No line is longer than the terminal is wide, whatever the names. A file gets the full text.
func TestExplain_FitsATerminal(t *testing.T) {
	long := strings.NewReplacer(`"web"`, `"shop_payments-and-invoices-service_1"`, `"app-1"`, `"ip-10-0-12-134.eu-central-1.compute.internal"`,
		`"Publish it."`, `"Other hosts cannot reach the port. Publish it, or register the container's own address with SERVICE_ADDRESS_MODE=internal."`)
	a := newFakeAgent(t, map[string]string{"GET /v1/catalog/explain": long.Replace(hostsJSON)})
	screen, keyboard := terminal(t)
	shown := make(chan string)
	go func() {
		text, _ := io.ReadAll(keyboard) // ends with an error when the screen is closed
		shown <- string(text)
	}()
	var errs strings.Builder
	for _, args := range [][]string{{"explain"}, {"explain", "shop"}} {
		testutil.Equal(t, run(append([]string{"berth"}, args...), []string{"BERTH_HTTP_ADDR=" + a.URL}, strings.NewReader(""), screen, &errs), 0)
	}
	screen.Close()
	out := <-shown
	for line := range strings.Lines(out) {
		if n := utf8.RuneCountInString(strings.TrimRight(line, "\r\n")); n > 80 {
			t.Errorf("%d characters: %s", n, line)
		}
	}
	for _, want := range []string{"SERVICE_ADDRESS_MODE=internal.", "10.0.0.1:32768", "passing", "Service: shop_"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is missing in\n%s", want, out)
		}
	}
	t.Log("\n" + out)
	if full := a.ask(t, "explain").stdout; strings.Contains(full, "…") || !strings.Contains(full, "reach the port. Publish it, or register the container's own address with SERVICE") {
		t.Errorf("a file gets\n%s", full)
	}
}
