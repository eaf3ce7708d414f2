//go:build hosts

package lab

import (
	"slices"
	"testing"
	"time"
)

// Case runs a subtest on the judge's hosts, so that a failure does not stop the later ones. Meanwhile the judge and those
// hosts report to the subtest, and limit bounds the judge's waits. The subtest also fails if one of its requests is
// misdirected, or fails in a clean step. Afterwards the clients send nothing.
func (j *Judge) Case(name string, limit time.Duration, test func()) {
	whole := j.T
	defer j.reportTo(whole, j.patience)
	whole.Run(name, func(t *testing.T) {
		j.reportTo(t, limit)
		defer j.endCase(time.Now())
		test()
	})
}

func (j *Judge) reportTo(t *testing.T, patience time.Duration) {
	own := *j.Lab
	own.T = t
	j.Lab, j.patience = &own, patience
	for _, h := range j.Hosts {
		h.t = t
	}
}

func (j *Judge) endCase(began time.Time) {
	j.Send(j.all)
	var wrong []request
	for _, c := range j.all {
		for _, sent := range j.series(c) {
			wrong = append(wrong, slices.DeleteFunc(slices.Clone(sent), func(r request) bool {
				return r.At.Before(began) || !r.Misdirected() && !j.unexpected(c, r)
			})...)
		}
	}
	if len(wrong) > 0 {
		first := slices.MinFunc(wrong, func(a, b request) int { return a.At.Compare(b.At) })
		j.T.Errorf("%d requests failed or were misdirected, the first %s", len(wrong), describe(first))
	}
}
