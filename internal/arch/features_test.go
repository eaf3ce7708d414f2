package arch

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

// siblings lists which other packages of the same internal directory a feature may import. One that is not listed
// may import none. What else it needs, its component's root passes in its Config.
var siblings = map[string]map[string][]string{
	"store": {
		"membership":   {"identity", "credentials", "storedir"},
		"aclcompat":    {"identity", "membership", "rpc"},
		"missinghosts": {"identity", "membership", "credentials"},
		"hosttoken":    {"identity", "membership", "rpc"},
		"joiner":       {"identity", "membership", "rpc", "credentials", "storedir"},
		"lag":          {"rpc", "leaderclock"},
		"verify":       {"identity", "membership", "rpc"},
		"roster":       {"identity", "membership", "rpc", "credentials", "storedir"},
		"formation":    {"identity", "membership", "rpc", "credentials", "userdata", "lag", "rafthistory", "storedir"},
		"userdata":     {"hosttoken", "snapshot"},
		"fork":         {"identity", "membership", "rpc", "credentials", "userdata"},
		"enrollment":   {"identity", "membership", "rpc", "credentials", "formation", "fork", "userdata"},
		"decommission": {"identity", "membership", "rpc", "credentials", "roster"},
		"recoverer":    {"identity", "membership", "rpc", "credentials", "formation", "roster", "snapshot", "userdata", "storedir"},
		"prepared":     {"reads"},
		"snapshot":     {"hosttoken"},
		"ports":        {"identity", "membership", "rpc", "credentials"},
		"peersync":     {"identity", "membership", "credentials"},
	},
	"httpapi": {
		"web":           {"filter"},
		"model":         {"web"},
		"connlimit":     {"web"},
		"aclapi":        {"web", "model"},
		"agentapi":      {"web", "model"},
		"catalogapi":    {"web", "model"},
		"coordinateapi": {"web"},
		"diagapi":       {"web", "model"},
		"domainapi":     {"web"},
		"eventapi":      {"web"},
		"failoverapi":   {"web"},
		"kvapi":         {"web", "model"},
		"loginapi":      {"web"},
		"operatorapi":   {"web"},
		"queryapi":      {"web", "model"},
		"sessionapi":    {"web"},
		"statusapi":     {"web"},
		"telemetryapi":  {"web"},
		"txnapi":        {"web", "model"},
	},
	"registrator": {
		"proxyprobe": {"proxylabels"},
		"crashes":    {"engine"},
		"projects":   {"engine"},
		"engine":     {"process", "proxylabels"},
	},
	"cmd/berth": {
		"cli":        {"hostinit"},
		"aclview":    {"cli"},
		"inventory":  {"cli"},
		"thishost":   {"cli"},
		"completion": {"cli", "inventory"},
		"aclcmd":     {"cli", "aclview", "hostinit"},
		"clustercmd": {"cli", "aclview"},
		"diagcmd":    {"cli", "hostinit", "inventory", "thishost"},
		"explaincmd": {"cli", "inventory", "thishost"},
		"hostcmd":    {"cli", "aclview", "hostinit", "migrate", "thishost"},
		"kvcmd":      {"cli", "inventory", "kvlock", "proctree"},
		"servicecmd": {"cli", "aclview", "inventory"},
	},
	"dnsproxy": {
		"resolve": {"response", "failoverdc", "recent", "records", "resolved"},
	},
	"daemon": {
		"dnsview":    {"agenttoken"},
		"explainer":  {"hostclaims"},
		"telemetry":  {"backup", "metrics"},
		"dnslisten":  {"dnsport", "standby"},
		"hostreport": {"dnslisten", "reload"},
		"reload":     {"tlsconfig", "watch"},
	},
}

// feature splits a directory such as store/internal/roster. name is "" for one that is no feature.
func feature(dir string) (component, name string) {
	component, below, _ := strings.Cut(dir, "/internal/")
	name, _, _ = strings.Cut(below, "/")
	return component, name
}

func TestFeatures_ImportOnlyTheListedSiblings(t *testing.T) {
	used := map[[3]string]bool{}
	for _, s := range sources(t) {
		component, own := feature(s.dir)
		if own == "" || isTestCode(s.dir) {
			continue
		}
		for _, p := range imports(s) {
			switch theirs, other := feature(strings.TrimPrefix(p, "berth/")); {
			case theirs != component || other == own:
			case other == "":
				t.Errorf("%s imports its component's root: name what it needs in its Config", s.file)
			case slices.Contains(siblings[component][own], other):
				used[[3]string{component, own, other}] = true
			default:
				t.Errorf("%s imports %s: pass what it needs in its Config, or list the import in siblings", s.file, p)
			}
		}
	}
	for component, features := range siblings {
		for own, allowed := range features {
			for _, other := range allowed {
				if !used[[3]string{component, own, other}] {
					t.Errorf("%s/internal/%s no longer imports %s: remove that from siblings", component, own, other)
				}
			}
		}
	}
}

func TestFeatures_AreDrawn(t *testing.T) {
	features := map[string][]string{}
	for _, s := range sources(t) {
		if component, own := feature(s.dir); own != "" && !isTestCode(s.dir) && !slices.Contains(features[component], own) {
			features[component] = append(features[component], own)
		}
	}
	for component, names := range features {
		link := component + "/DESIGN.md#packages"
		section := testutil.ReadPage(t, root, link)
		for _, name := range names {
			if !strings.Contains(section, "`"+name+"`") {
				t.Errorf("%s lacks %s", link, name)
			}
		}
	}
}

func TestFeatures_KeepTheRootsSmall(t *testing.T) {
	files := map[string]int{}
	for _, s := range sources(t) {
		files[s.dir]++
	}
	for dir, most := range map[string]int{"store": 55, "httpapi": 30, "cmd/berth": 15, "daemon": 22, "dnsproxy": 30} {
		if files[dir] > most {
			t.Errorf("%s has %d source files, %d is the limit: a feature is a package in %[1]s/internal", dir, files[dir], most)
		}
	}
}

func TestFeatures_HaveNoLargeType(t *testing.T) {
	const most = 40
	methods := map[string]int{}
	for _, s := range sources(t) {
		for _, d := range s.ast.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Recv != nil && (within(s.dir, "daemon") || within(s.dir, "store/internal")) {
				methods[s.dir+"."+strings.TrimPrefix(types.ExprString(f.Recv.List[0].Type), "*")]++
			}
		}
	}
	for name, n := range methods {
		if n > most {
			t.Errorf("%s has %d methods, %d is the limit: give one of its jobs another owner", name, n, most)
		}
	}
}
