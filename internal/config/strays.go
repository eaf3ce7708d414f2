package config

import (
	"path/filepath"
	"regexp"

	"berth/internal/text/textfile"
)

var (
	// backupName matches the copies that editors, package managers and people leave beside a file.
	backupName = regexp.MustCompile(`(?i)~$|^#.*#$|\.(json|hcl|ya?ml)[._-]\d[\d._:-]*$|` +
		`\.(bak|backup|old|orig|save|swp|disabled|sample|example|dpkg-\w+|ucf-\w+|rpm(new|save|orig))[\d._:-]*$`)
	// settingText matches what may be meant as configuration, however wrong: NAME=value of a shell is not.
	settingText = regexp.MustCompile(`(?m)\{|^\W*[\w.]*[a-z][\w.]*\W*?(:|= *[^=\s])`)
)

// otherExtension reads a file of a directory that only -config-format makes a candidate. A broken
// configuration remains an error, because it may be the one that enables ACLs.
func (g *Given) otherExtension(name string) {
	if backupName.MatchString(filepath.Base(name)) {
		g.Warnings = append(g.Warnings, name+" is skipped as a backup: rename it to have it read")
		return
	}
	files, stamps, problems := g.Files, g.Stamps, g.problems
	text := g.file(name, false)
	if len(g.problems) > len(problems) && text != nil && !settingText.Match(textfile.Clean(text)) {
		g.Files, g.Stamps, g.problems = files, stamps, problems
		g.Warnings = append(g.Warnings, name+" is skipped: it has no settings")
	}
}
