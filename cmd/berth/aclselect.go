package main

import (
	"cmp"
	"fmt"
	"net/url"
	"path"
	"strings"

	"berth"
	"berth/internal/client"
	"berth/internal/text/plain"
)

// aclTarget selects one policy, role or token.
type aclTarget struct {
	kind     *aclKind
	id, name string
}

func (t *aclTarget) flags(f *flagSet) {
	if t.kind == tokenKind {
		accessorFlag(f, &t.id)
		f.StringVar(&t.id, "id", "", "the same as -accessor-id")
		return
	}
	f.StringVar(&t.id, "id", "", "ID of the "+t.kind.word+", or a prefix of it")
	f.StringVar(&t.name, "name", "", "name of the "+t.kind.word)
}

func accessorFlag(f *flagSet, id *string) {
	f.StringVar(id, "accessor-id", "", "AccessorID of the token, or a prefix of it; or the token's description; or anonymous")
}

// fullID returns the ID that begins with start. An ID of full length is not looked up.
func (e *env) fullID(k *aclKind, start string) (string, error) {
	if k == tokenKind && start == "anonymous" {
		return berth.ACLAnonymousID, nil
	}
	if len(start) == len(berth.ACLAnonymousID) {
		return start, nil
	}
	list, err := e.aclList(k)
	if err != nil {
		return "", err
	}
	var found []string
	for _, x := range list {
		id, name := x.ids()
		if name == start && k != tokenKind { // Consul's commands take names of built-in policies for IDs
			return id, nil
		}
		if name == start || strings.HasPrefix(id, start) { // several tokens may have one description
			found = append(found, id)
		}
	}
	switch len(found) {
	case 0:
		if k == tokenKind {
			return "", fmt.Errorf("no token has the description %q, or an AccessorID that begins with this; `berth acl token list` shows them", start)
		}
		return "", fmt.Errorf("no %s has an ID that begins with %q; `berth acl %s list` shows them", k.word, start, k.word)
	case 1:
		return found[0], nil
	}
	return "", fmt.Errorf("%q matches %d IDs; give more of the right one: %s", start, len(found), strings.Join(found, ", "))
}

// unknownToken is how the notes of a dry run name tokens that do not exist: with the beginning of their hash.
const unknownToken = "unknown:"

// accessor returns the public ID of a token from the beginning of one. Empty and the names of unknown tokens stay as they are.
func (e *env) accessor(start string) (string, error) {
	if start == "" || strings.HasPrefix(start, unknownToken) {
		return start, nil
	}
	return e.fullID(tokenKind, start)
}

// path returns where the API has the selected object.
func (t *aclTarget) path(e *env) (string, error) {
	switch {
	case t.id != "":
		id, err := e.fullID(t.kind, t.id)
		return t.kind.one + "/" + client.Segment(id), err
	case t.name != "":
		return t.kind.one + "/name/" + (&url.URL{Path: t.name}).EscapedPath(), nil
	case t.kind == tokenKind:
		return "", fmt.Errorf("give the token's -accessor-id; `berth acl token list` shows it")
	}
	return "", fmt.Errorf("give -id or -name; `berth acl %s list` shows them", t.kind.word)
}

// read reads the selected object into x.
func (t *aclTarget) read(e *env, x aclObject) error {
	path, err := t.path(e)
	if err != nil {
		return err
	}
	return e.agent.Get(e.ctx, path, nil, x)
}

// putObject writes an object, and returns what the servers made of it.
func putObject[T any](e *env, path string, body *T) (*T, error) {
	out := new(T)
	err := e.agent.Put(e.ctx, path, nil, body, out)
	return out, err
}

// aclRead is the command `read` of policies and roles.
type aclRead struct {
	aclOutput
	aclTarget
}

func (c *aclRead) flags(f *flagSet) {
	c.metaFlags(f)
	c.aclTarget.flags(f)
}

func (c *aclRead) run(e *env, _ []string) int {
	x := c.kind.make()
	err := c.read(e, x)
	return c.object(e, "reading "+c.kind.word, x, err)
}

// aclDelete is the command `delete` of all kinds.
type aclDelete struct {
	aclOutput
	aclTarget
}

func (c *aclDelete) flags(f *flagSet) {
	f.server()
	f.formats()
	c.aclTarget.flags(f)
}

func (c *aclDelete) run(e *env, _ []string) int {
	id, err := c.find(e)
	if err == nil {
		err = e.agent.Call(e.ctx, "DELETE", c.kind.one+"/"+client.Segment(id), nil, nil, nil)
	}
	if err != nil {
		return e.aclFailed(fmt.Sprintf("deleting %s %q", c.kind.word, cmp.Or(id, c.id, c.name)), err)
	}
	return c.done(e, "%s %q deleted successfully", c.kind.title(), id)
}

// find returns the ID of the selected object.
func (t *aclTarget) find(e *env) (string, error) {
	if t.id != "" {
		return e.fullID(t.kind, t.id)
	}
	x := t.kind.make()
	err := t.read(e, x)
	id, _ := x.ids()
	return id, err
}

// aclListing is the command `list` of all kinds.
type aclListing struct {
	aclOutput
	kind *aclKind
}

func (c *aclListing) flags(f *flagSet) {
	c.metaFlags(f)
}

func (c *aclListing) run(e *env, _ []string) int {
	list, err := e.aclList(c.kind)
	if err != nil {
		return e.aclFailed("listing "+path.Base(c.kind.all), err)
	}
	var text strings.Builder
	for i, x := range list {
		b := &aclText{meta: c.meta, list: true}
		x.write(b)
		_, name := x.ids()
		switch {
		case c.kind != tokenKind:
			fmt.Fprintf(&text, "%s:\n   %s\n", plain.Line(name), strings.ReplaceAll(strings.TrimSuffix(b.String(), "\n"), "\n", "\n   "))
		case i > 0:
			text.WriteString("\n" + b.String())
		default:
			text.WriteString(b.String())
		}
	}
	return e.show(list, text.String())
}
