//go:build e2e

package docs

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

// redeployStandIn plays docker and berth, and fails the calls with numbers from FIRST to LAST. A container is a file
// with its state. TestRequests in test/hosts runs the script with the real programs.
const redeployStandIn = `#!/bin/sh
echo "$*" >>calls
n=0; while read -r _; do n=$((n + 1)); done <calls
cd containers
for word; do case $word in old* | new*) ids="${ids:+$ids }$word" ;; esac; done
become() { [ -n "$ids" ] && for id in $ids; do echo "$1" >"$id"; done; }
if [ "$n" -ge "$FIRST" ] && [ "$n" -le "$LAST" ]; then
	[ "$1" != wait ] || become "${DEAD:-exited}"
	exit 1
fi
case "$*" in
"compose ps "*) printf '%s\n' * ;;
"compose up "*) ids="new1 new2"; become starting ;;
"inspect "*.Name*) printf '/web-%s\n' $ids ;;
"inspect "*.State*) cat $ids ;;
"inspect "*) printf 'host port %s\n' "" 0 8000-8009 "$PORT" ;;
"logs "*) cat $ids && echo "the log of $ids" ;;
"wait"* | "drain -end "*) become serving ;;
"drain "*) become drained ;;
"stop "*) become stopped ;;
"rm "*) rm $ids ;;
*) exit 2 ;;
esac
`

type redeployment struct {
	failed bool
	output string
	calls  []string
	states string // such as "old1:serving old2:drained"
}

func TestRedeploy_AnyCommandFails(t *testing.T) {
	bin := t.TempDir()
	for _, name := range []string{"docker", "berth"} {
		testutil.NoError(t, os.WriteFile(filepath.Join(bin, name), []byte(redeployStandIn), 0o755))
	}
	const before, after = "old1:serving old2:serving", "new1:serving new2:serving"
	whole := redeploy(t, bin, 0, 0)
	if whole.failed || whole.states != after {
		t.Fatalf("without a failure: %+v", whole)
	}
	fixed := redeploy(t, bin, 0, 0, "PORT=80")
	if !fixed.failed || fixed.states != before || !strings.Contains(fixed.output, "One host at a time") {
		t.Errorf("with a fixed host port: %+v", fixed)
	}
	const wait = "wait -timeout 1s "
	firstWait := slices.Index(whole.calls, wait+"new1") + 1
	if r := redeploy(t, bin, firstWait, firstWait, "DEAD=restarting"); !r.failed || r.states != before {
		t.Errorf("with a crash under a restart policy: %+v", r)
	}
	drained := slices.Index(whole.calls, "drain -wait -reason redeploy old1 old2")
	if !slices.Contains(whole.calls[drained:], wait+"new2") {
		t.Errorf("the new containers are not checked after the drain: %+v", whole)
	}
	for i, call := range whole.calls {
		for _, failures := range []int{1, 2, 3, 1000} {
			if failures > 1 && (strings.HasPrefix(call, "inspect") || call == wait+"new2") {
				break // a neighbouring call takes the same path
			}
			r := redeploy(t, bin, i+1, i+failures)
			wrong := func(what string) { t.Errorf("%d failures from %q: %s: %+v", failures, call, what, r) }
			switch {
			case !r.failed:
				wrong("the failure is ignored")
			case !strings.Contains(r.output, "redeploy.sh: "):
				wrong("no message")
			case !strings.Contains(r.states, before) && !strings.Contains(r.states, after) &&
				!strings.Contains(r.output, "berth drain -end web-old1 web-old2"):
				wrong("neither version serves, and there is no remedy")
			case r.states != before && !strings.Contains(r.output, "(the old ones are web-old1 web-old2)"):
				wrong("containers stay behind, and the remedy does not tell them apart")
			case call == wait+"new1" && slices.Contains(r.calls[i:], wait+"new2"):
				wrong("it goes on waiting")
			case call == wait+"new1" && failures == 1 && !strings.Contains(r.output, "the log of new1"):
				wrong("the log is removed unseen")
			case call == wait+"new1" && failures == 1 && !strings.Contains(r.output, "web-new1 has exited"):
				wrong("the exit is not reported")
			case r.states != before && failures == 1 && (i == drained || strings.HasPrefix(call, wait)):
				wrong("no rollback")
			}
		}
	}
}

// redeploy runs compose/redeploy.sh on two serving containers, with the stand-ins in bin.
func redeploy(t *testing.T, bin string, firstFailure, lastFailure int, environ ...string) redeployment {
	script, err := filepath.Abs("../../compose/redeploy.sh")
	testutil.NoError(t, err)
	dir := t.TempDir()
	run := func(line string) (string, error) {
		cmd := exec.Command("sh", "-c", line, script)
		cmd.Dir = dir
		cmd.Env = []string{
			"PATH=" + bin + ":" + os.Getenv("PATH"), fmt.Sprint("FIRST=", firstFailure), fmt.Sprint("LAST=", lastFailure),
		}
		cmd.Env = append(cmd.Env, environ...)
		out, err := cmd.CombinedOutput()
		return strings.TrimSpace(string(out)), err
	}
	must := func(line string) string {
		out, err := run(line)
		testutil.NoError(t, err)
		return out
	}
	must("mkdir containers && echo serving | tee containers/old1 containers/old2")
	output, err := run(`"$0" web 0`)
	return redeployment{
		failed: err != nil,
		output: output,
		calls:  strings.Split(must("cat calls"), "\n"),
		states: must("cd containers; grep -H . * | xargs"),
	}
}
