package firewall

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
)

// nftFiles are where distributions keep the rules that nftables.service loads.
var nftFiles = []string{"/etc/nftables.conf", "/etc/sysconfig/nftables.conf", "/etc/nftables.nft"}

var (
	nftComment = regexp.MustCompile(`(?m)^\s*#.*$`)
	nftInclude = regexp.MustCompile(`\binclude\s+"([^"]+)"`)
)

// readNftFile returns the text of a file and of those that it includes, without comment lines.
func readNftFile(name string, seen map[string]bool) string {
	if seen[name] {
		return ""
	}
	seen[name] = true
	data, _ := os.ReadFile(name) // a missing file defines nothing
	text := nftComment.ReplaceAllString(string(data), "")
	for _, include := range nftInclude.FindAllStringSubmatch(text, -1) {
		pattern := include[1]
		if !filepath.IsAbs(pattern) {
			pattern = filepath.Join("/etc", pattern)
		}
		files, _ := filepath.Glob(pattern) // nft would refuse a wrong pattern
		for _, file := range files {
			text += "\n" + readNftFile(file, seen)
		}
	}
	return text
}

// isIn reports whether the text of a file defines the chain.
func (c nftChain) isIn(text string) bool {
	family := c.family + `\s+`
	if c.family == "ip" { // the default
		family = `(?:ip\s+)?`
	}
	table := family + regexp.QuoteMeta(c.table)
	return regexp.MustCompile(`\btable\s+`+table+`[\s{;]`).MatchString(text) &&
		regexp.MustCompile(`\bchain\s+(?:`+table+`\s+)?`+regexp.QuoteMeta(c.name)+`\s*\{`).MatchString(text)
}

// findNftFile returns the lines for the file that defines some of the chains, and the other chains. The file must not name
// those: they are missing at a boot, and after one error nft loads no rule at all.
func findNftFile(chains []nftChain) (_ Set, others []nftChain) {
	for _, name := range nftFiles {
		text := readNftFile(name, map[string]bool{})
		var own []nftChain
		others = nil
		for _, c := range chains {
			if c.isIn(text) {
				own = append(own, c)
			} else {
				others = append(others, c)
			}
		}
		if own == nil {
			continue
		}
		return Set{{"nftables; " + notForShell + ": for later boots, add these lines at the end of " + name, func(r Rule) (lines []string) {
			for _, c := range own {
				if statements := c.statements(r); statements != nil {
					// This changes nothing, but keeps the file valid if the chain is renamed.
					lines = append(lines, fmt.Sprintf("add table %s %s; add chain %[1]s %[2]s %s", c.family, c.table, c.name))
					lines = append(lines, statements...)
				}
			}
			return lines
		}}}, others
	}
	return nil, chains
}
