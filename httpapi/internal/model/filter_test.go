package model

import (
	"testing"

	"berth"
	expression "berth/httpapi/internal/filter"
	"berth/internal/apitypes"
)

// A member of Checks is compared for each check.
func TestFilter_MembersOfChecks(t *testing.T) {
	entry := &apitypes.HealthEntry{
		Node:    &apitypes.Node{Node: "a", Meta: map[string]string{"r k": `x"y\`, "Checks": "1"}},
		Service: &apitypes.NodeService{Service: "web", Tags: []string{"v1"}, Port: 80},
		Checks:  []*berth.Check{{CheckID: "up", Status: "passing", ServiceTags: []string{"q"}}, {CheckID: "down", Status: "critical", Output: "`\"é"}},
	}
	for expr, want := range map[string]bool{
		`Checks.Status == "critical"`:                                                      true,
		`Checks.Status == critical and Checks.CheckID == "up"`:                             true,
		`Checks.Status != "critical"`:                                                      true,
		`not Checks.Status == "critical"`:                                                  false,
		`Checks.Status == "warning" or Service.Port == 80`:                                 true,
		`Checks.Status == "warning" or Service.Port == 81`:                                 false,
		`Checks.Status matches "^crit"`:                                                    true,
		`Checks.Status not matches "."`:                                                    false,
		`Checks.ServiceTags contains "q"`:                                                  true,
		`"q" in Checks.ServiceTags and "z" not in Checks.ServiceTags`:                      true,
		`Checks.ServiceTags not contains "q"`:                                              true,
		`Checks.Output is not empty and Checks.Output is empty`:                            true,
		"Checks.Output == `" + `\x` + "` or Checks.Output == \"\\x60\\x22é\"":              true,
		`Checks.Status == "passing" and Node.Meta["r k"] == "x\x22y\\"`:                    true,
		`Checks.0.Status == "passing" and Checks.1.Status == "passing"`:                    false,
		`(any Checks as c { c.Status == "passing" }) and Checks.CheckID == "down"`:         true,
		`(all Checks as i, c { c.Status != "x" and i != 7 }) and Checks.CheckID == "down"`: true,
		`(any Checks as _, c { c.Status == "x" }) or Checks.CheckID == "none"`:             false,
		`Checks.ServiceTags is nil and Checks.ServiceTags is not nil`:                      true,
		`Checks is not empty and "/Service/Service" == "web"`:                              true,
		`"/Service/Service" == "web" and Checks.Status == "critical"`:                      true,
	} {
		f, err := expression.Parse(expr)
		if err != nil {
			t.Errorf("%s: %v", expr, err)
			continue
		}
		if got, err := f.Match(entry); err != nil || got != want {
			t.Errorf("%s: got %v %v, want %v", expr, got, err, want)
		}
	}
}
