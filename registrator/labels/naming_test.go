package labels

import (
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestNaming_LabelsWorkWhenPasted(t *testing.T) {
	const (
		bridge  = "network bridge 172.17.0.2\n"
		web     = bridge + "publish 8080>80/tcp\n"
		compose = web + "label com.docker.compose.project=blog\nlabel com.docker.compose.service="
	)
	reader := testReader(t, func(o *Options) { o.Explicit, o.StrictEnv = true, true })
	for text, want := range map[string]string{
		web + "name My_App.1":                     "SERVICE_NAME=my-app-1",
		web + "name " + strings.Repeat("a", 70):   "SERVICE_NAME=" + strings.Repeat("a", 57),
		web + "name consul":                       "",
		compose + "app":                           "SERVICE_NAME=app",
		compose + "consul":                        "SERVICE_NAME=blog-consul",
		compose + "<b>$(x)":                       "SERVICE_NAME=b---x",
		web + "expose 443/tcp":                    "SERVICE_80_NAME=c",
		web + "publish 8080>80/udp":               "SERVICE_80_NAME=c",
		web + "publish 2222>22/tcp":               "SERVICE_22_NAME=c-22 SERVICE_80_NAME=c-80",
		bridge + "expose 80/tcp":                  "SERVICE_NAME=c",
		bridge + "publish 127.0.0.1:80>80/tcp":    "SERVICE_NAME=c",
		bridge + "name worker":                    "SERVICE_NAME=worker",
		"net host":                                "",
		"net host\nexpose 80/tcp":                 "SERVICE_NAME=c",
		"net host\nexpose 80/tcp\nexpose 443/tcp": "SERVICE_80_NAME=c-80 SERVICE_443_NAME=c-443",
	} {
		t.Run(text, func(t *testing.T) {
			naming := reader.read(parse(t, text)).Naming
			testutil.Equal(t, strings.Join(naming.Labels, " "), want)
			testutil.Equal(t, strings.Contains(naming.Note, "not enough") || strings.Contains(naming.Note, "<port>"), want == "")
			promised, registered := map[string]bool{}, map[string]bool{}
			for _, label := range naming.Labels {
				text += "\nlabel " + label
				if _, name, ok := strings.Cut(label, "_NAME="); ok {
					promised[name] = true
				}
			}
			if strings.HasPrefix(naming.Note, "Also publish") {
				text += "\npublish 8080>80/tcp"
			}
			pasted := reader.read(parse(t, text))
			for _, in := range pasted.Instances {
				registered[in.Definition.Name] = true
			}
			testutil.Equal(t, registered, promised)
			testutil.Equal(t, len(pasted.Unusable), 0)
		})
	}
}
