package httpapi_test

import "testing"

// The texts are those of 0.3.0, where one package declared all these types.
func TestErrors_NameTypesWhereverTheyAreDeclared(t *testing.T) {
	h := fuzzed(t)
	for _, c := range []struct{ method, target, body, want string }{
		{"PUT", "/v1/acl/policy", `1`, "Go value of type httpapi.aclPolicy"},
		{"PUT", "/v1/acl/token", `{"Policies":1}`, "field aclToken.aclGrants.Policies of type []berth.ACLLink"},
		{"PUT", "/v1/session/create", `{"Name":1}`, "field sessionBody.Name of type string"},
		{"PUT", "/v1/agent/service/register", `{"Checks":1}`, "field serviceBody.Checks of type []*httpapi.checkBody"},
		{"PUT", "/v1/agent/service/register", `{"Port":"80"}`, "field serviceBody.ServiceDefinition.Port of type int"},
		{"PUT", "/v1/catalog/register", `{"Service":1}`, "field registrationBody.Service of type httpapi.instanceBody"},
		{"POST", "/v1/operator/keyring", `1`, "Go value of type struct { Key string }"},
		{"POST", "/v1/operator/keyring", `{"Key":1}`, "field .Key of type string"},
		{"GET", "/v1/health/service/web?filter=Service+matches+a", "", "value of type httpapi.nodeService is not"},
	} {
		h.want(c.method, c.target, c.body, 400, c.want)
	}
}
