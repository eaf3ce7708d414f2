package labels

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func newInstallation(o *Options) { o.Explicit, o.StrictEnv = true, true }

// withImage returns a container of -p 8081:8080 that inherits some settings from its image.
func withImage(t *testing.T, image, own string) *Container {
	c, inherited := parse(t, mapped+image+"\n"+own), parse(t, image)
	c.ImageLabels, c.ImageEnv = inherited.Labels, map[string]bool{}
	for _, variable := range inherited.Env {
		c.ImageEnv[variable] = true
	}
	return c
}

func TestStrictEnv(t *testing.T) {
	const (
		own     = "\nenv SERVICE_IP=192.0.2.99\nenv SERVICE_ID=billing\nenv SERVICE_REGION=eu"
		ownKeys = "SERVICE_ID SERVICE_IP SERVICE_REGION"
		web     = "host:c:8080 web 192.0.2.1:8081"
		steered = "billing web 192.0.2.99:8081 region=eu"
	)
	for name, x := range map[string]struct {
		change                                 func(*Options)
		image, own, want, exported, passedOver string
	}{
		"named by a label":           {own: named + own, want: web, passedOver: ownKeys},
		"named by the image's label": {image: named, own: own, want: web, passedOver: ownKeys},
		"named by both":              {own: named + "env SERVICE_NAME=x", want: web, passedOver: "SERVICE_NAME"},
		"named by a variable":        {own: "env SERVICE_8080_NAME=web" + own, want: steered, exported: "SERVICE_REGION"},
		"named without a port":       {own: "env SERVICE_NAME=web\nenv SERVICE_A=1", want: web + " a=1", exported: "SERVICE_A"},
		"an empty label":             {own: "label SERVICE_9090_NAME=\nenv SERVICE_8080_NAME=web" + own, want: steered, exported: "SERVICE_REGION"},
		"plainly for berth": {own: named + "env SERVICE_TAGS=a\nenv SERVICE_META_B=2\nenv SERVICE_8080_C=3\nenv SERVICE_8080_TOKEN=4",
			want: web + " tags=a b=2 c=3", exported: "SERVICE_8080_C SERVICE_META_B"},
		"ignored":                      {own: named + "env SERVICE_IGNORE=true"},
		"the image's name":             {image: "env SERVICE_NAME=auth", passedOver: "SERVICE_NAME"},
		"the image's name with a port": {image: "env SERVICE_8080_NAME=web", want: web},
		"no name":                      {own: "env SERVICE_URL_HEALTHCHECKS_8080=http://a.lan", passedOver: "SERVICE_URL_HEALTHCHECKS_8080"},
		"the default name": {change: func(o *Options) { o.Explicit = false }, own: own,
			want: "host:c:8080 redis 192.0.2.1:8081", passedOver: ownKeys},
		"an existing installation": {change: func(o *Options) { o.StrictEnv = false },
			own: named + own + "\nenv SERVICE_COOKIE=Zk3vQ9xT2mLw8RbN5cYh", want: steered, exported: "SERVICE_REGION"},
		"its address to listen on": {change: func(o *Options) { o.StrictEnv = false }, own: named + "env SERVICE_ADDRESS=0.0.0.0", want: web},
		"registrator's profile": {change: func(o *Options) { o.Profile = ProfileRegistrator },
			image: "env SERVICE_NAME=web", own: own, want: "billing web 192.0.2.1:8081 region=eu", exported: "SERVICE_REGION"},
	} {
		t.Run(name, func(t *testing.T) {
			r := testReader(t, func(o *Options) {
				if newInstallation(o); x.change != nil {
					x.change(o)
				}
			}).read(withImage(t, x.image, x.own))
			testutil.Equal(t, strings.Join(show(Result{Instances: r.Instances}), "\n"), x.want)
			testutil.Equal(t, strings.Join(r.Exported, " "), x.exported)
			testutil.Equal(t, strings.Join(r.PassedOver, " "), x.passedOver)
			testutil.Equal(t, strings.Join(r.Hints, "\n"), "")
			testutil.Equal(t, len(r.Named) > 0, strings.Contains(x.want, "web"))
		})
	}
}

func TestStrictEnv_KeepsChecksAndTheHintAtAMisspeltName(t *testing.T) {
	reader := testReader(t, newInstallation)
	r := reader.read(parse(t, mapped+named+"env SERVICE_CHECK_HTTP=/up"))
	testutil.Equal(t, r.Instances[0].Definition.Checks[0].HTTP, "http://192.0.2.1:8081/up")
	testutil.Equal(t, reader.read(parse(t, mapped+"env SERVICE_NMAE=web")).Misspelt, []string{"env SERVICE_NMAE: did you mean SERVICE_NAME?"})
}

// Whatever variables a program has, they change nothing in the result but the list of their names.
func TestStrictEnv_AProgramsVariablesChangeNothing(t *testing.T) {
	r, reader := testutil.Rand(t), testReader(t, newInstallation)
	words := strings.Fields("HEX_32 BASE64 URL FQDN APP_8080 KEY HEALTHCHECK HTTP_CHECK NMAE TGAS TAG 8O80 99999 METADATA CHECKOUT ü")
	for _, key := range allKeys {
		if key != "tags" && key != "ignore" && !strings.HasPrefix(key, "check_") {
			words = append(words, key, strings.ToUpper(key))
		}
	}
	values := []string{"", "true", "false", "3600", "0.0.0.0", "192.0.2.99", "host", "internal", "bridge", "never", "ipv6", "/up",
		"shop.lan", "hunter2", `["a"]`, strings.Repeat("x", 5000)}
	for i := range 500 {
		c := parse(t, mapped+"label SERVICE_"+strings.ReplaceAll(validLabels[r.IntN(len(validLabels))], " ", "\nlabel SERVICE_"))
		want, count := reader.read(c), 1+r.IntN(30)
		if i%100 == 0 {
			count = 2 * maxKeys
		}
		for range count {
			name := "SERVICE"
			for range 1 + r.IntN(2) {
				name += "_" + words[r.IntN(len(words))]
			}
			c.Env = append(c.Env, name+"="+values[r.IntN(len(values))])
			want.PassedOver = append(want.PassedOver, name)
		}
		want.PassedOver = slices.Compact(slices.Sorted(slices.Values(want.PassedOver)))
		if got := reader.read(c); !reflect.DeepEqual(got, want) {
			t.Fatalf("%.60q:\n got %+v\nwant %+v", c.Env, got, want)
		}
	}
}

func TestRejectedValue_NamesItsOwnKey(t *testing.T) {
	reader := testReader(t, func(o *Options) { o.AllowExecChecks = new(bool) })
	for _, line := range []string{"env SERVICE_ADDRESS=0.0.0.0", "label SERVICE_8080_ADDRESS=x", "label SERVICE_CHECK_DOCKER_SCRIPT=ls"} {
		if got := fmt.Sprint(reader.read(parse(t, mapped+named+line)).Dropped); !strings.HasPrefix(got, "["+line+": ") {
			t.Errorf("%s: %s", line, got)
		}
	}
}

func TestRejectedValue_OfACheckShowsNoQuery(t *testing.T) {
	got := fmt.Sprint(testReader(t, nil).read(parse(t, mapped+named+"label SERVICE_CHECK_HTTP=nas:80/x?apikey=letmein")).Dropped)
	if !strings.HasPrefix(got, "[label SERVICE_CHECK_HTTP=...: ") || strings.Contains(got, "letmein") {
		t.Errorf("got %s", got)
	}
}
