package acl

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"berth"
)

// written returns the rules of a policy as text.
func written(p *Policy) string {
	var out []string
	for i := range p.rules {
		out = append(out, p.rules[i].String())
	}
	return strings.Join(out, "\n")
}

func TestParse(t *testing.T) {
	web := `service "web" { policy = "read" }`
	for text, want := range map[string]string{
		"":                             "",
		" # nothing\n// here /* }{ */": "",
		"{}":                           "",
		web:                            web,
		"service \"web\" {\r\n  policy = \"read\"\r\n}":              web,
		`service = { web = { policy = "read" } }`:                    web,
		`service { "web" { Policy = "read", intentions = "deny" } }`: web,
		`service = [{ web { policy = "read" } }]`:                    web,
		`{"service":{"web":{"policy":"read"}}}`:                      web,
		` {"service":[{"web":[{"policy":"read"}]}]} `:                web,
		`{"key_prefix": {"": {"policy": "read"}, "hidden/": {"policy": "deny"}}, "operator": "read", "acl": null}`: "key_prefix \"\" { policy = \"read\" }\n" +
			"key_prefix \"hidden/\" { policy = \"deny\" }\noperator = \"read\"",
		`key "a${b "c" }d\n\x24{" { policy = "list" }`: `key "a$\x7bb \"c\" }d\n$\x7b" { policy = "list" }`,
		`namespace "x" { service "a" { policy = "odd" } } namespace_prefix "" {} partition "p" {} sentinel { code = "x" }
			key "a" { policy = "read" sentinel { code = "x" } }`: `key "a" { policy = "read" }`,
		`mesh = "read" peering = "write" identity_prefix "" { policy = "read" intentions = "read" }`: "mesh = \"read\"\npeering = \"write\"\n" +
			`identity_prefix "" { policy = "read" }`,
	} {
		p, hints, err := Parse("p", text)
		if err != nil || len(hints) > 0 || written(p) != want {
			t.Errorf("%s: got %v, %v, %v", text, p, hints, err)
			continue
		}
		if again := policy(t, "p", want); written(again) != want {
			t.Errorf("%s: read again, it is %s", want, written(again))
		}
	}
}

func TestParse_Hints(t *testing.T) {
	p, hints, err := Parse("", `service "" { policy = "deny" } service "" { policy = "write" } service_prefix "" { policy = "read" }`)
	if err != nil || len(hints) != 1 || hints[0] != `service "" matches nothing; service_prefix "" matches all` || len(p.rules) != 1 {
		t.Errorf("got %v, %v, %v", p, hints, err)
	}
}

func TestParse_Errors(t *testing.T) {
	const failed = "Failed to parse ACL rules: "
	for text, want := range map[string]string{
		`servce "web" { policy = "deny" }`:                failed + `unknown resource "servce" at 1:1`,
		"\n\"ä\" {}":                                      failed + `unknown resource "ä" at 2:1`,
		`{"node": {}, "servce": {"web": {}}}`:             failed + `unknown resource "servce" at 1:14`,
		`acl_prefix "" { policy = "read" }`:               failed + `unknown resource "acl_prefix" at 1:1`,
		"service \"x\" {\n  polcy = \"deny\"\n}":          failed + `unknown member "polcy" of service "x" at 2:3`,
		`key "x" { policy = "read" intentions = "read" }`: failed + `unknown member "intentions" of key "x" at 1:27`,
		`service "x" "y" { policy = "read" }`:             failed + `unknown member "y" of service "x" at 1:13`,
		`service = "read"`:                                failed + `service at 1:1 needs a name: service "web" { policy = "read" }`,
		`service { policy = "read" }`:                     failed + `service at 1:1 needs a name`,
		`service = ["read"]`:                              failed + `service at 1:1 needs a name`,
		`operator { policy = "read" }`:                    failed + `operator at 1:1 needs a level: operator = "read"`,
		`key "x" { `:                                      failed + "At 1:12: object expected closing RBRACE got: EOF",
		`key "x" { policy = "read" policy = "write" }`:    failed + `The argument "policy" at 1:27 was already set. Each argument can only be defined once`,
		`acl = "read" acl = "write"`:                      failed + `The argument "acl" at 1:14 was already set. Each argument can only be defined once`,
		`{"operator":"read" "acl":"deny"}`:                failed + "At 1:20: invalid character '\"' after object key:value pair",
		`operator = # read`:                               failed + "At 1:19: expected a value or the end of a list, got: EOF",
		`key "a" { policy = "read" x = } }`:               failed + "At 1:31: expected a value or the end of a list, got: RBRACE",
		`key "a" { policy = "read" x = [ {} } }`:          failed + "At 1:36: expected a value or the end of a list, got: RBRACE",
		`{"operator":"read"`:                              failed + "At 1:19: ",
		`{"operator":"read"}, {"acl":"deny"}`:             failed + "At 1:20: text after the last brace",
		"key \"\xff\" {}":                                 failed + "the rules are not plain text in UTF-8",
		"key a {\x00}" + strings.Repeat("a {", 1000):      failed + "the rules are not plain text in UTF-8",
		strings.Repeat("#", maxText+1):                    failed + "the rules have 65537 bytes, the limit is 65536: use several policies",
		"a " + strings.Repeat("{ a ", 1000):               failed + "more than 16 levels of braces at 1:67",
		"a = " + strings.Repeat("[", 1000):                failed + "more than 16 levels of braces at 1:21",
		strings.Repeat(`{"a":`, 1000):                     failed + "more than 16 levels of braces at 1:81",
		`acl = "list"`:                                    `Invalid acl policy: "list" at 1:1`,
		`service "x" { policy = "admin" }`:                `Invalid service policy: "admin" for "x" at 1:15`,
		`service "x" { policy = "list" }`:                 `Invalid service policy: "list" for "x" at 1:15`,
		`service "x" { policy = ["read"] }`:               `Invalid service policy: "" for "x" at 1:15`,
		`key_prefix "x" { }`:                              `Invalid key_prefix policy: "" for "x" at 1:12`,
		`service "x" { policy = "read" intentions = "x"}`: `Invalid service intentions: "x" for "x" at 1:31`,
		`mesh = "x"`:                                      `Invalid mesh policy: "x" at 1:1`,
	} {
		p, _, err := Parse("", text)
		var invalid *berth.InvalidError
		if p != nil || !errors.As(err, &invalid) || invalid.Status != 500 || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%.99s\n got %v\nwant %s", text, err, want)
		}
	}
}

// slowestTexts returns the policies that cost the parser most, by name.
func slowestTexts() map[string]string {
	fill := func(part string) string { return strings.Repeat(part, maxText/len(part)) }
	nested := "" // each name begins with all names before it
	for i := 1; len(nested)+i+40 < maxText; i++ {
		nested += fmt.Sprintf("key_prefix %q { policy = \"read\" }\n", strings.Repeat("a", i))
	}
	return map[string]string{
		"heredocs": fill("a=<<A\nA\n"), "names": fill("a "), "comments": fill("a /**/"), "escapes": fill(`"\x41" `), "rules": fill(`key a{policy="read"}`),
		"json": `{"key":{` + fill(`"a":{"policy":"read"},`)[:60016] + `"b":{"policy":"read"}}}`, "nested": nested,
	}
}

func TestParse_LargestTexts(t *testing.T) {
	for _, name := range []string{"json", "nested"} {
		if _, _, err := Parse("", slowestTexts()[name]); err != nil {
			t.Error(name, err)
		}
	}
}

// No text may keep a server busy.
func BenchmarkParse_SlowestTexts(b *testing.B) {
	for name, text := range slowestTexts() {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if p, _, err := Parse("", text); err == nil {
					Compile([]*Policy{p}, Deny)
				}
			}
		})
	}
}

func FuzzParse(f *testing.F) {
	for _, text := range []string{ManagementRules, `{"service":{"web":{"policy":"read"}},"operator":"read"}`, `key "a${b}" { policy = "list" }`,
		"service = [{ a { policy = <<E\nread\nE\n } }] /* x */ # y", `service "" { policy = "read" "intentions" = "deny" }`} {
		f.Add(text)
	}
	f.Add(`{"key":[{"a\",}":{"policy":"Write",}},],}`)
	f.Fuzz(func(t *testing.T, text string) {
		p, _, err := Parse("", text)
		if err != nil {
			return
		}
		r := Compile([]*Policy{p}, Deny)
		for _, rule := range p.rules {
			r.Allows(rule.what, Read, rule.name)
		}
		if want := written(p); len(want) < maxText {
			if again, _, err := Parse("", want); err != nil || written(again) != want {
				t.Errorf("%s\nread again: %v, %v", want, again, err)
			}
		}
	})
}
