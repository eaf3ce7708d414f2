package metrics

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	gometrics "github.com/hashicorp/go-metrics"
)

// series are the samples with one name and the same labels.
type series struct {
	name     string
	labels   []gometrics.Label
	declared atomic.Bool // never expires

	mu          sync.Mutex // guards what follows
	now, before period     // the present interval, and the last one before it that has samples
	count       uint64
	sum         float64
	last        time.Time
}

// period is one interval of a series.
type period struct {
	begin   time.Time
	total   gometrics.AggregateSample
	buckets [buckets]uint32
}

func (s *series) add(now time.Time, interval time.Duration, value float32) {
	v := float64(value)
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Sub(s.now.begin).Abs() >= interval { // the clock may have been set back
		s.before, s.now = s.now, period{begin: now.Truncate(interval)}
	}
	t := &s.now.total
	if t.Count == 0 {
		t.Min, t.Max = v, v
	}
	t.Count++
	t.Sum += v
	t.SumSq += v * v
	t.Min, t.Max = min(t.Min, v), max(t.Max, v)
	s.now.buckets[bucketOf(value)]++
	s.count++
	s.sum += v
	s.last = now
}

// idle is the time since the last sample.
func (s *series) idle(now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return now.Sub(s.last)
}

// sample returns the interval that begins at timestamp, the time of a summary. ok is false when it has no samples.
func (s *series) sample(timestamp string, interval time.Duration) (v gometrics.SampledValue, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range []*period{&s.now, &s.before} {
		if p.total.Count == 0 || p.begin.Round(time.Second).UTC().String() != timestamp {
			continue
		}
		total := p.total
		total.Rate = total.Sum / interval.Seconds()
		v = gometrics.SampledValue{Name: s.name, Hash: s.name, AggregateSample: &total, Mean: total.Mean(), Stddev: total.Stddev(),
			DisplayLabels: make(map[string]string)}
		for _, l := range s.labels {
			v.Hash += ";" + l.Name + "=" + l.Value
			v.DisplayLabels[l.Name] = l.Value
		}
		return v, true
	}
	return v, false
}

// Eight buckets share the values from one power of two to the next, from 1/1024 to 2^34: samples are milliseconds, nanoseconds or sizes.
const (
	lowest  = 127 - 10 // exponents as a float32 has them
	highest = 127 + 34
	buckets = (highest - lowest) * 8
)

func bucketOf(value float32) int {
	if !(value > 0) {
		return 0
	}
	return min(max(int(math.Float32bits(value)>>20)-lowest*8, 0), buckets-1)
}

// middle is the value that represents a bucket.
func middle(bucket int) float64 {
	return float64(math.Float32frombits(uint32(bucket+lowest*8)<<20 | 1<<19))
}

// quantiles are computed from the last two intervals. They are NaN without samples.
func (s *series) quantiles(now time.Time, interval time.Duration) map[float64]float64 {
	q := map[float64]float64{0.5: math.NaN(), 0.9: math.NaN(), 0.99: math.NaN()}
	var recent []*period
	n, low, high := 0, math.Inf(1), math.Inf(-1)
	for _, p := range []*period{&s.now, &s.before} {
		if now.Sub(p.begin).Abs() < 2*interval {
			recent = append(recent, p)
			n, low, high = n+p.total.Count, min(low, p.total.Min), max(high, p.total.Max)
		}
	}
	if n == 0 {
		return q
	}
	for at := range q {
		left := int(math.Ceil(at * float64(n)))
		for b := 0; left > 0; b++ {
			for _, p := range recent {
				left -= int(p.buckets[b])
			}
			q[at] = min(max(middle(b), low), high)
		}
	}
	return q
}
