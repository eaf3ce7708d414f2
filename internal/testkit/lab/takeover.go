//go:build hosts

package lab

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"berth/internal/testkit/testutil"
	"berth/internal/text/plain"
)

// ArriveAt waits until all requests of the clients get their responses from this IP address. It logs when that began,
// counted from the start of the step, for the slowest resolver.
func (j *Judge) ArriveAt(clients []*Client, ip string) {
	j.T.Helper()
	step, called := j.steps[len(j.steps)-1], time.Now()
	for _, c := range clients {
		var gap time.Duration
		testutil.Eventually(j.T, j.patience, 100*time.Millisecond, func() error {
			series := j.series(c)
			for _, call := range c.calls {
				for _, via := range call.Resolvers() {
					sent := slices.DeleteFunc(slices.Clone(series[route{call, via}]), c.racesFallback)
					run := lastRunAt(sent, ip)
					if len(run) < inARow || run[len(run)-inARow].At.Before(called) {
						last := plain.Each(sent[max(0, len(sent)-inARow):], describe)
						return fmt.Errorf("%s: want responses from %s, got %q", c.Name, ip, last)
					}
					gap = max(gap, run[0].Ended.Sub(step.began))
				}
			}
			return nil
		})
		j.T.Logf("%s: %s reaches %s after %.1f s; the step's commands took %.1f s",
			step.name, c.Name, ip, gap.Seconds(), called.Sub(step.began).Seconds())
	}
}

// lastRunAt returns the requests after the last one that failed or went to another address.
func lastRunAt(sent []request, ip string) []request {
	for i, r := range slices.Backward(sent) {
		if r.Failed() || !strings.HasPrefix(r.Address, ip+":") {
			return sent[i+1:]
		}
	}
	return sent
}

// Excuse waits until `berth doctor` on a host names the cause of the present outage of that host's clients. Unlike Fail
// it suits an outage that ends by itself.
func (j *Judge) Excuse(h *Host, cause string) {
	j.T.Helper()
	j.DoctorSays(h, cause)
	for _, c := range j.ClientsOn(h) {
		for _, call := range c.calls {
			j.explained = append(j.explained, explanation{c, call, time.Now()})
		}
	}
}

// PowerOff ends the host without closing a connection.
func (h *Host) PowerOff() {
	h.t.Helper()
	h.Sh("iptables -t mangle -I POSTROUTING -j DROP")
	Must(h.t, "docker", "kill", h.Container)
}

// ShutDown runs `poweroff`, and waits until the host is off.
func (h *Host) ShutDown() {
	h.t.Helper()
	_, _ = h.Try("poweroff") // which may end with the host
	Must(h.t, "timeout", fmt.Sprint(Patience.Seconds()), "docker", "wait", h.Container)
}

// PowerOn starts a host again after PowerOff or ShutDown.
func (h *Host) PowerOn() {
	h.t.Helper()
	Must(h.t, "docker", "start", h.Container)
	h.Await("docker info") // the agent starts before Docker
}
