//go:build !portable

package platform

// Linux is false on macOS, and with the build tag portable.
const Linux = true
