// Package scripts tests the scripts that fetch packages, on a simulated Ubuntu: apt has no Debian source there,
// and Debian's keyring is not installed.
package scripts
