//go:build hosts

package lab

import (
	"bufio"
	"io"
	"math"
	"os"
)

// Tail follows files to which programs on the hosts append. It has the number of bytes read, by file.
type Tail map[string]int64

// NewLines returns the complete lines that a file has gained since the last call. The file need not exist yet.
func (t Tail) NewLines(file string) (lines []string) {
	f, err := os.Open(file)
	if err != nil {
		return nil
	}
	defer func() { _ = f.Close() }()
	rest := bufio.NewReader(io.NewSectionReader(f, t[file], math.MaxInt64))
	for {
		line, err := rest.ReadString('\n')
		if err != nil {
			return lines
		}
		t[file] += int64(len(line))
		lines = append(lines, line)
	}
}
