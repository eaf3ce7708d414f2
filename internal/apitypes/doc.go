// Package apitypes has the JSON of the HTTP API where it differs from the types of the root package. The API and its
// clients share these types, so each of them both encodes and decodes.
//
// Fields have the order in which Consul writes them, and filter expressions use their names.
package apitypes
