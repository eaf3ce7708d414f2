// Package limits bounds what a small input may expand to. docs/reference/limits.md lists the values.
//
// Only the places where input arrives use it. The state machine, snapshots and the journal do
// not, so stored data above a limit still opens and all versions apply a log alike.
package limits

import (
	"fmt"
	"reflect"
)

// Limits of the values in a definition, such as a service, a check, a session or a token.
const (
	Text     = 4 << 10  // bytes of a name, an ID and any text that has no other limit
	LongText = 64 << 10 // bytes of a key, a description, a URL, a header and the like
	Items    = 1000     // of a list or a map other than tags

	Tags = 10_000 // of one instance
	// TagCopies bounds the bytes of an instance's tags times its checks: each check repeats the
	// tags, in responses and in every replica.
	TagCopies = 8 << 20
)

// SmallJSON is the size up to which no value in a JSON text can fail Check.
const SmallJSON = 2 * Items

// textLimits has the members whose texts have another limit than Text. 0 leaves them to the limit
// of the request or the file.
var textLimits = map[string]int{
	"Key": LongText, "Description": LongText, "Notes": LongText, "HTTP": LongText,
	"Header": LongText, "ScriptArgs": LongText, "Args": LongText, "Args2": LongText,
	"Body": 0, "Output": 0, "Rules": 0, "Regexp": RegexpBytes,
	"Tags": 0, "ServiceTags": 0, "Meta": 0, "NodeMeta": 0, "ServiceMeta": 0,
}

// Check refuses a struct in which a text, a list or a map is above its limit. The limits follow
// from the names of the members, so they also hold for types that are added later.
func Check(v any) error { return check(reflect.ValueOf(v), "the value") }

// CheckText refuses a text of more than limit bytes.
func CheckText(what, text string, limit int) error {
	if len(text) > limit {
		return fmt.Errorf("%s is too long: it has %d bytes, and the limit is %d", what, len(text), limit)
	}
	return nil
}

// CheckCount refuses a list of more than limit items.
func CheckCount(what string, n, limit int) error {
	if n > limit {
		return fmt.Errorf("%s has too many items: it has %d, and the limit is %d", what, n, limit)
	}
	return nil
}

// CheckInstance refuses an instance whose checks are too many, or repeat too many tags.
func CheckInstance(tags []string, checks int) error {
	if err := CheckCount("Checks", checks, Items); err != nil {
		return err
	}
	if size := TagSize(tags); size*checks > TagCopies {
		return fmt.Errorf("%d checks each repeat tags of %d bytes in memory, and the limit is %d bytes in all: "+
			"use fewer checks or tags", checks, size, TagCopies)
	}
	return nil
}

func check(v reflect.Value, member string) error {
	switch v.Kind() {
	case reflect.String:
		if v.Len() <= Text {
			return nil
		}
		return checkLongText(member, v.String())
	case reflect.Pointer, reflect.Interface:
		return check(v.Elem(), member)
	case reflect.Slice:
		return checkList(v, member)
	case reflect.Map:
		return checkMap(v, member)
	case reflect.Struct:
		return checkStruct(v)
	}
	return nil
}

func checkLongText(member, text string) error {
	limit, special := textLimits[member]
	switch {
	case !special:
		limit = Text
	case limit == 0:
		return nil
	}
	return CheckText(member, text, limit)
}

func checkStruct(v reflect.Value) error {
	for i := range v.NumField() {
		if v.Field(i).IsZero() { // most are, and Type().Field is slow
			continue
		}
		if err := check(v.Field(i), v.Type().Field(i).Name); err != nil {
			return err
		}
	}
	return nil
}

func checkList(v reflect.Value, member string) error {
	if v.Type().Elem().Kind() == reflect.Uint8 { // a value of a key, which has its own limit
		return nil
	}
	limit := Items
	if member == "Tags" || member == "ServiceTags" {
		limit = Tags
	}
	if err := CheckCount(member, v.Len(), limit); err != nil {
		return err
	}
	for i := range v.Len() {
		if err := check(v.Index(i), member); err != nil {
			return err
		}
	}
	return nil
}

func checkMap(v reflect.Value, member string) error {
	if err := CheckCount(member, v.Len(), Items); err != nil {
		return err
	}
	for key, value := range v.Seq2() {
		if err := check(key, member); err != nil {
			return err
		}
		if err := check(value, member); err != nil {
			return err
		}
	}
	return nil
}

// tagOverhead is the memory of an empty string.
const tagOverhead = 16

// TagSize returns the memory that a copy of tags takes.
func TagSize(tags []string) (n int) {
	for _, tag := range tags {
		n += tagOverhead + len(tag)
	}
	return n
}
