// Package duration parses the durations that people write in flags and options.
package duration

import (
	"errors"
	"regexp"
	"strconv"
	"time"
)

var (
	errSyntax = errors.New("use a duration such as 30s, 15m, 12h, 1d or 2w")
	longUnit  = regexp.MustCompile(`[0-9.]+[dw]`)
	hoursIn   = map[byte]float64{'d': 24, 'w': 7 * 24}
)

// Parse is time.ParseDuration with two more units: d is 24 hours, and w is 7 days.
func Parse(text string) (time.Duration, error) {
	d, err := time.ParseDuration(longUnit.ReplaceAllStringFunc(text, inHours))
	if err != nil {
		return 0, errSyntax
	}
	return d, nil
}

func inHours(term string) string {
	last := len(term) - 1
	n, err := strconv.ParseFloat(term[:last], 64)
	if err != nil {
		return term // time.ParseDuration refuses its unit
	}
	return strconv.FormatFloat(n*hoursIn[term[last]], 'f', -1, 64) + "h"
}
