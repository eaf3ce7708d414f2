package labels

import (
	"slices"
	"strings"
	"testing"
)

func TestOverriddenKeys(t *testing.T) {
	short := strings.NewReplacer("-l ", "\nlabel SERVICE_", "-e ", "\nenv SERVICE_")
	for _, x := range []struct {
		image, own string
		problem    string // doctor and explain say this
		note       string // only explain does
	}{
		{image: "-l 8080_NAME=shop", own: "-l NAME=staging",
			problem: "label SERVICE_NAME: the image's label SERVICE_8080_NAME overrides it; did you mean SERVICE_8080_NAME?"},
		{image: "-e 8080_NAME=shop", own: "-l NAME=staging", problem: "did you mean SERVICE_8080_NAME?"},
		{image: "-e 8080_NAME=shop", own: "-e NAME=staging", problem: "did you mean SERVICE_8080_NAME?"},
		{image: "-l 8080_NAME=shop", own: "-e 8080_NAME=staging", problem: "give the value to a label"},
		{image: "-l 8080_NAME=a -l 7070_NAME=b", own: second + "-l NAME=c", problem: "give the value to a label"},
		{image: "-l 8080_NAME=", own: "-l NAME=shop", problem: "did you mean SERVICE_8080_NAME?"},
		{image: "-l 8080_TAGS=live", own: named + "-l TAGS=", problem: "did you mean SERVICE_8080_TAGS?"},
		{image: "-l 8080_STAGE=live", own: named + "-l STAGE=test", problem: "did you mean SERVICE_8080_STAGE?"},
		{image: "-l 8080_IGNORE=false", own: named + "-l 8000-8099_IGNORE=true", problem: "did you mean SERVICE_8080_IGNORE?"},
		{image: "-l 8080_IGNORE=false", own: named + "-l IGNORE=true", problem: "did you mean SERVICE_8080_IGNORE?"},
		{image: "-l 8080_CHECK_HTTP=/", own: named + tcpCheck, problem: "set that to an empty value"},
		{image: "-l PORTS=8080", own: named + second + "-l 7070_NAME=b", problem: "SERVICE_PORTS leaves port 7070 out"},
		{own: named + "-l NAME=other", problem: "label SERVICE_8080_NAME overrides it; remove one"},
		{own: named + "-e 8080_NAME=other", problem: "env SERVICE_8080_NAME: label"},
		{own: named + "-l IP=host -l ADDRESS=192.0.2.9", problem: "SERVICE_ADDRESS: label SERVICE_IP overrides"},
		{own: named + "-l INTERNAL=true -l ADDRESS_MODE=published", problem: "SERVICE_INTERNAL: label SERVICE_ADDRESS_MODE"},
		{own: named + "-l CHECK_DOCKER=ls -l CHECK_SHELL=a -l CHECK_DOCKER_SHELL=b", problem: "SERVICE_CHECK_SHELL: label"},
		{own: second + "-l NAME=a -l HOSTS=a.lan -l 7070_HOSTS=b.lan", problem: "SERVICE_HOSTS: label SERVICE_7070_HOSTS"},

		{image: "-l 8080_NAME=shop", own: "-e NAME=program", note: "env SERVICE_NAME: the image's label"},
		{own: named + "-l TAGS=a -e TAGS=b", note: "env SERVICE_TAGS: label SERVICE_TAGS overrides it"},
		{own: named + tcpCheck + "-l 8080_CHECK_TCP=", note: "overrides it"},
		{own: named + tcpCheck + "-l 8080_CHECK_HTTP=/", note: "overrides it"},

		{image: "-l NAME=shop -e 8080_NAME=shop", own: named},
		{image: "-l 8080_NAME=shop", own: second + "-l NAME=other"},
		{own: named + "-l NAME=web -e TAGS=a -e TAGS=b"},
		{own: named + "-l INTERNAL=true -l ADDRESS_MODE=internal"},
	} {
		r := testReader(t, func(o *Options) { o.Explicit = true }).read(withImage(t, short.Replace(x.image), short.Replace(x.own)))
		says := func(list []string, want string) bool {
			return len(list) == min(len(want), 1) && strings.Contains(strings.Join(list, ""), want)
		}
		notes := slices.DeleteFunc(r.Dropped, func(text string) bool { return strings.Contains(text, "registered all the same") })
		if !says(slices.Concat(r.Misspelt, r.Unusable), x.problem) || !says(notes, x.problem+x.note) {
			t.Errorf("%+q:\nproblems %q\nnotes %q", x, r.Hints, notes)
		}
	}
}
