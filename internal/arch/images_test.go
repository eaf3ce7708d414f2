package arch

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// imageNames find the name that a line of shell gives to an image. A name may be passed on in the
// variable "image", whose assignments are checked, too.
var imageNames = []*regexp.Regexp{
	regexp.MustCompile(`docker (?:\w+ )?build\b.* (?:-t|--tag)[ =](\S+)`),
	regexp.MustCompile(`docker (?:\w+ )?(?:tag|import|commit) [^>|;]* ([^\s>|;]+)`),
	regexp.MustCompile(`scripts/\w+/(?:dockerbuild|image|webapp)\.sh +([^\s>|;&]+)`),
	regexp.MustCompile(`\bimage=(\S+)`),
}

var ownImage = regexp.MustCompile(`^"?(berth\b|\$image\b|\$1\b|\$\{1:-berth\b|\$\(scripts/)`)

// An image stays in the user's engine, where one named nginx:1.27 would pass for the official one.
func TestScripts_NameImagesAfterBerth(t *testing.T) {
	eachFile(t, func(name, text string) {
		if ext := filepath.Ext(name); ext != ".sh" && ext != ".mk" && name != "Makefile" && name != ".ci/run" {
			return
		}
		for line := range strings.Lines(strings.ReplaceAll(text, "\\\n", " ")) {
			if strings.HasPrefix(strings.TrimSpace(line), "#") || strings.Contains(line, " --push ") { // a registry gets that one
				continue
			}
			for _, pattern := range imageNames {
				if m := pattern.FindStringSubmatch(line); m != nil && !ownImage.MatchString(m[1]) {
					t.Errorf("%s names an image %s: start the name with berth", name, m[1])
				}
			}
		}
	})
}
