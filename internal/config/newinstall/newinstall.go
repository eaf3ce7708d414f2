// Package newinstall has the settings that a new installation starts with. They are written to a
// file instead of being built-in defaults, so that existing configurations keep their meaning.
package newinstall

import _ "embed"

// FileName is the name of the file in the configuration directory. It sorts first, so every other
// file overrides it.
const FileName = "00-defaults.yaml"

// Defaults is the content of that file.
//
//go:embed defaults.yaml
var Defaults string
