// Package web has what every handler of the HTTP API needs. A Call is one request: it reads parameters and bodies,
// authorizes the token, waits in blocking queries and writes the response.
//
// It knows no endpoint and no feature. Of the store it uses only what a token allows.
package web
