package aclcmd

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"berth/cmd/berth/internal/aclview"
	"berth/cmd/berth/internal/cli"
	"berth/internal/apitypes"
)

var aclTemplateSpecs = []cli.Spec{
	{Name: "acl templated-policy list", Synopsis: "List the templated policies", New: func() cli.Action { return new(templateList) }},
	{Name: "acl templated-policy read", Synopsis: "Show a templated policy", New: func() cli.Action { return new(templateRead) }},
	{
		Name: "acl templated-policy preview", Synopsis: "Show the rules that a templated policy expands to",
		New: func() cli.Action { return new(templatePreview) },
	},
}

type templateList struct{ aclOutput }

func (c *templateList) Flags(f *cli.FlagSet) {
	c.metaFlags(f)
}

func (c *templateList) Run(e *cli.Env, _ []string) int {
	all, err := e.Agent.ACL().Templates(e.Ctx)
	if err != nil {
		return aclview.Failed(e, "listing templated policies", err)
	}
	return e.Show(all, strings.Join(slices.Sorted(maps.Keys(all)), "\n"))
}

type templateRead struct {
	aclOutput
	name string
}

func (c *templateRead) Flags(f *cli.FlagSet) {
	c.metaFlags(f)
	f.StringVar(&c.name, "name", "", "name of the templated policy, such as builtin/service")
}

func (c *templateRead) Run(e *cli.Env, _ []string) int {
	if c.name == "" {
		return e.Errorf("Error reading templated policy: give its -name; `berth acl templated-policy list` shows them")
	}
	t, err := e.Agent.ACL().Template(e.Ctx, c.name)
	if err != nil {
		return aclview.Failed(e, "reading templated policy", err)
	}
	return e.Show(t, templateText(t, c.meta))
}

func templateText(t apitypes.ACLTemplate, meta bool) string {
	var schema struct {
		Required []string `json:"required"`
	}
	_ = json.Unmarshal([]byte(t.Schema), &schema) // a template without variables has none
	b := &aclview.Text{Width: 17}
	b.Field("Name", t.TemplateName)
	b.Field("Description", t.Description)
	example := "berth acl token create -templated-policy " + t.TemplateName
	for _, v := range schema.Required {
		example += " -var " + v + ":..."
	}
	if len(schema.Required) == 0 {
		b.Field("Input variables", "None")
	} else {
		b.Section("Input variables", schema.Required)
	}
	b.Section("Example usage", []string{example})
	if meta {
		_, _ = fmt.Fprintf(b, "Schema:\n%s\nRaw Template:\n%s\n", t.Schema, t.Template)
	}
	return b.String()
}

type templatePreview struct {
	aclOutput
	name, file string
	vars       cli.Pairs
}

func (c *templatePreview) Flags(f *cli.FlagSet) {
	c.metaFlags(f)
	f.StringVar(&c.name, "name", "", "name of the templated policy, such as builtin/service")
	f.StringVar(&c.file, "file", "", "file with the templated policy and its variables, instead of -name and -var")
	varsFlag(f, &c.vars)
}

func (c *templatePreview) Run(e *cli.Env, _ []string) int {
	list, err := templated(c.name, c.file, c.vars)
	if err == nil && len(list) != 1 {
		err = fmt.Errorf("give one templated policy, by -name or by -file, not %d", len(list))
	}
	if err != nil {
		return aclview.Failed(e, "showing the rules", err)
	}
	p, err := e.Agent.ACL().Preview(e.Ctx, list[0])
	return c.object(e, "showing the rules", newPolicy(p), err)
}
