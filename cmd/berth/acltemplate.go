package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
)

var aclTemplateSpecs = []spec{
	{name: "acl templated-policy list", synopsis: "List the templated policies", make: func() action { return new(templateList) }},
	{name: "acl templated-policy read", synopsis: "Show a templated policy", make: func() action { return new(templateRead) }},
	{
		name: "acl templated-policy preview", synopsis: "Show the rules that a templated policy expands to",
		make: func() action { return new(templatePreview) },
	},
}

// templatePath returns a path that ends in the name of a template, which has a slash.
func templatePath(before, name string) string {
	return "/v1/acl/templated-policy/" + before + "/" + (&url.URL{Path: name}).EscapedPath()
}

// aclTemplate is a templated policy as the API has it.
type aclTemplate struct {
	TemplateName string
	Schema       string
	Template     string
	Description  string
}

type templateList struct{ aclOutput }

func (c *templateList) flags(f *flagSet) {
	c.metaFlags(f)
}

func (c *templateList) run(e *env, _ []string) int {
	var all map[string]aclTemplate
	if err := e.agent.Get(e.ctx, "/v1/acl/templated-policies", nil, &all); err != nil {
		return e.aclFailed("listing templated policies", err)
	}
	return e.show(all, strings.Join(slices.Sorted(maps.Keys(all)), "\n"))
}

type templateRead struct {
	aclOutput
	name string
}

func (c *templateRead) flags(f *flagSet) {
	c.metaFlags(f)
	f.StringVar(&c.name, "name", "", "name of the templated policy, such as builtin/service")
}

func (c *templateRead) run(e *env, _ []string) int {
	if c.name == "" {
		return e.errorf("Error reading templated policy: give its -name; `berth acl templated-policy list` shows them")
	}
	var t aclTemplate
	if err := e.agent.Get(e.ctx, templatePath("name", c.name), nil, &t); err != nil {
		return e.aclFailed("reading templated policy", err)
	}
	return e.show(t, t.text(c.meta))
}

func (t *aclTemplate) text(meta bool) string {
	var schema struct {
		Required []string `json:"required"`
	}
	_ = json.Unmarshal([]byte(t.Schema), &schema) // a template without variables has none
	b := &aclText{width: 17}
	b.field("Name", t.TemplateName)
	b.field("Description", t.Description)
	example := "berth acl token create -templated-policy " + t.TemplateName
	for _, v := range schema.Required {
		example += " -var " + v + ":..."
	}
	if len(schema.Required) == 0 {
		b.field("Input variables", "None")
	} else {
		b.section("Input variables", schema.Required)
	}
	b.section("Example usage", []string{example})
	if meta {
		fmt.Fprintf(b, "Schema:\n%s\nRaw Template:\n%s\n", t.Schema, t.Template)
	}
	return b.String()
}

type templatePreview struct {
	aclOutput
	name, file string
	vars       pairs
}

func (c *templatePreview) flags(f *flagSet) {
	c.metaFlags(f)
	f.StringVar(&c.name, "name", "", "name of the templated policy, such as builtin/service")
	f.StringVar(&c.file, "file", "", "file with the templated policy and its variables, instead of -name and -var")
	varsFlag(f, &c.vars)
}

func (c *templatePreview) run(e *env, _ []string) int {
	list, err := templated(c.name, c.file, c.vars)
	if err == nil && len(list) != 1 {
		err = fmt.Errorf("give one templated policy, by -name or by -file, not %d", len(list))
	}
	if err != nil {
		return e.aclFailed("showing the rules", err)
	}
	variables := cmp.Or(list[0].TemplateVariables, new(aclVariables))
	p := new(aclPolicy)
	err = e.agent.Call(e.ctx, "POST", templatePath("preview", list[0].TemplateName), nil, variables, p)
	return c.object(e, "showing the rules", p, err)
}
