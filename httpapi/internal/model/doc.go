// Package model has what several features of the HTTP API know about the catalog: how its types are written in requests
// and responses, which entries a token may see, and the rules for every write, whichever endpoint makes it.
package model
