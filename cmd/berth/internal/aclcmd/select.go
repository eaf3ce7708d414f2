package aclcmd

import (
	"cmp"
	"fmt"
	"strings"

	"berth"
	"berth/cmd/berth/internal/aclview"
	"berth/cmd/berth/internal/cli"
	"berth/internal/client"
	"berth/internal/text/plain"
)

// aclTarget selects one policy, role or token.
type aclTarget struct {
	kind     *aclKind
	id, name string
}

func (t *aclTarget) flags(f *cli.FlagSet) {
	if t.kind == tokenKind {
		accessorFlag(f, &t.id)
		f.StringVar(&t.id, "id", "", "the same as -accessor-id")
		return
	}
	f.StringVar(&t.id, "id", "", "ID of the "+t.kind.word+", or a prefix of it")
	f.StringVar(&t.name, "name", "", "name of the "+t.kind.word)
}

func accessorFlag(f *cli.FlagSet, id *string) {
	f.StringVar(id, "accessor-id", "", "AccessorID of the token, or a prefix of it; or the token's description; or anonymous")
}

// fullID returns the ID that begins with start. An ID of full length is not looked up.
func fullID(e *cli.Env, k *aclKind, start string) (string, error) {
	if k == tokenKind && start == "anonymous" {
		return berth.ACLAnonymousID, nil
	}
	if len(start) == len(berth.ACLAnonymousID) {
		return start, nil
	}
	list, err := k.list(e)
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

// fullAccessor returns the public ID of a token from the beginning of one. Empty and the names of unknown tokens stay as they are.
func fullAccessor(e *cli.Env, start string) (string, error) {
	if start == "" || strings.HasPrefix(start, unknownToken) {
		return start, nil
	}
	return fullID(e, tokenKind, start)
}

// aclRef is the whole ID of an object, or else its name.
type aclRef struct{ id, name string }

// ref returns how the API finds the selected object.
func (t *aclTarget) ref(e *cli.Env) (aclRef, error) {
	switch {
	case t.id != "":
		id, err := fullID(e, t.kind, t.id)
		return aclRef{id: id}, err
	case t.name != "":
		return aclRef{name: t.name}, nil
	case t.kind == tokenKind:
		return aclRef{}, fmt.Errorf("give the token's -accessor-id; `berth acl token list` shows it")
	}
	return aclRef{}, fmt.Errorf("give -id or -name; `berth acl %s list` shows them", t.kind.word)
}

func readRef[T any](e *cli.Env, objects client.ACLObjects[T], r aclRef) (T, error) {
	if r.name != "" {
		return objects.ReadByName(e.Ctx, r.name)
	}
	return objects.Read(e.Ctx, r.id)
}

// readTarget reads the selected object for a change.
func readTarget[T any](e *cli.Env, objects client.ACLObjects[T], t *aclTarget) (x T, err error) {
	r, err := t.ref(e)
	if err != nil {
		return x, err
	}
	return readRef(e, objects, r)
}

// read reads the selected object, whatever its kind.
func (t *aclTarget) read(e *cli.Env) (aclObject, error) {
	r, err := t.ref(e)
	if err != nil {
		return nil, err
	}
	return t.kind.read(e, r)
}

// aclRead is the command `read` of policies and roles.
type aclRead struct {
	aclOutput
	aclTarget
}

func (c *aclRead) Flags(f *cli.FlagSet) {
	c.metaFlags(f)
	c.aclTarget.flags(f)
}

func (c *aclRead) Run(e *cli.Env, _ []string) int {
	x, err := c.read(e)
	return c.object(e, "reading "+c.kind.word, x, err)
}

// aclDelete is the command `delete` of all kinds.
type aclDelete struct {
	aclOutput
	aclTarget
}

func (c *aclDelete) Flags(f *cli.FlagSet) {
	f.Server()
	f.Formats()
	c.aclTarget.flags(f)
}

func (c *aclDelete) Run(e *cli.Env, _ []string) int {
	id, err := c.find(e)
	if err == nil {
		err = c.kind.remove(e, id)
	}
	if err != nil {
		return aclview.Failed(e, fmt.Sprintf("deleting %s %q", c.kind.word, cmp.Or(id, c.id, c.name)), err)
	}
	return c.done(e, "%s %q deleted successfully", c.kind.title(), id)
}

// find returns the ID of the selected object.
func (t *aclTarget) find(e *cli.Env) (string, error) {
	if t.id != "" {
		return fullID(e, t.kind, t.id)
	}
	x, err := t.read(e)
	if err != nil {
		return "", err
	}
	id, _ := x.ids()
	return id, nil
}

// aclListing is the command `list` of all kinds.
type aclListing struct {
	aclOutput
	kind *aclKind
}

func (c *aclListing) Flags(f *cli.FlagSet) {
	c.metaFlags(f)
}

func (c *aclListing) Run(e *cli.Env, _ []string) int {
	list, err := c.kind.list(e)
	if err != nil {
		return aclview.Failed(e, "listing "+c.kind.plural, err)
	}
	var text strings.Builder
	var compact []any
	for i, x := range list {
		compact = append(compact, x.compact())
		b := &aclview.Text{Meta: c.meta, List: true}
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
	return e.Show(compact, text.String())
}
