package web

import (
	"cmp"
	"encoding/json"
	"errors"
	"regexp"
	"strings"

	"berth/internal/text/jsonerr"
)

// The errors of encoding/json and of filters name Go types, and clients get that text. These tables keep it the same
// wherever the types are declared.
var (
	namesInErrors = map[string]string{
		"ACLPolicy": "aclPolicy", "ACLRole": "aclRole", "ACLToken": "aclToken", "ACLQuestion": "aclQuestion",
		"ACLTemplatedPolicy": "aclTemplate", "ACLTemplateVariables": "templateVariables",
		"SessionRequest": "sessionBody", "InstanceBody": "instanceBody", "CatalogCheckBody": "catalogCheckBody",
		"Node": "node", "NodeService": "nodeService", "ServiceProxy": "serviceProxy", "ServiceConnect": "serviceConnect",
	}
	unnamedInErrors = map[string]string{
		"ACLBootstrapRequest": "struct { BootstrapSecret string }",
		"AgentTokenRequest":   "struct { Token string }",
		"FailoverRequest":     "struct { Datacenters []string }",
		"KeyringRequest":      "struct { Key string }",
		"TxnKVOp":             "struct { Verb string; Key string; Value []uint8; Flags uint64; Index uint64; Session string }",
	}
	ownType = regexp.MustCompile(`\b(apitypes|model|\w+api)\.\w+`)
)

// withStableTypeNames returns an error of decoding into root with the names of types that clients know.
func withStableTypeNames(err error, root any) error {
	wrong, ok := errors.AsType[*json.UnmarshalTypeError](jsonerr.ByFields(err, root))
	if !ok {
		return err
	}
	stable := *wrong
	stable.Field = strings.Replace(wrong.Field, "ACLGrants.", "aclGrants.", 1)
	if stable.Struct = cmp.Or(namesInErrors[wrong.Struct], wrong.Struct); unnamedInErrors[wrong.Struct] != "" {
		stable.Struct = ""
	}
	typ := wrong.Type.String()
	return errors.New(strings.TrimSuffix(stable.Error(), typ) + stableTypeNames(typ))
}

// stableTypeNames replaces the qualified names of the API's types in a text.
func stableTypeNames(text string) string {
	return ownType.ReplaceAllStringFunc(text, func(qualified string) string {
		_, name, _ := strings.Cut(qualified, ".")
		return cmp.Or(unnamedInErrors[name], "httpapi."+cmp.Or(namesInErrors[name], name))
	})
}

// withStableFilterType is withStableTypeNames for an error of a filter. Its other errors quote the client's text.
func withStableFilterType(err error) error {
	if text := err.Error(); strings.HasPrefix(text, "value of type ") {
		return errors.New(stableTypeNames(text))
	}
	return err
}
