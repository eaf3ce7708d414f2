package metrics

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	gometrics "github.com/hashicorp/go-metrics"
)

// Memory is a sink that has the metrics of the last intervals, such as *gometrics.InmemSink.
type Memory interface {
	gometrics.MetricSink
	Data() []*gometrics.IntervalMetrics
	DisplayMetrics(w http.ResponseWriter, r *http.Request) (any, error)
	Stream(ctx context.Context, encoder gometrics.Encoder)
}

// Sink stores samples itself, in 3 KB for each series and without allocating. It passes counters and gauges to the sinks
// inside. Samples appear where those of a normal sink would: in the output of Memory, and in Prometheus. It is safe for
// concurrent use.
type Sink struct {
	gometrics.FanoutSink
	memory   Memory
	interval time.Duration
	kept     time.Duration // how long Prometheus still gets a series without new samples
	next     atomic.Int64  // when the next interval begins, in Unix nanoseconds

	all atomic.Pointer[map[string]*series] // replaced, never changed, when a series is added
	mu  sync.Mutex                         // held while a series is added
}

// NewSink makes a sink in front of memory and others. interval is that of memory. kept is how long Prometheus still gets a
// series without new samples; with 0, until the series is dropped, see forgetAfter.
func NewSink(memory Memory, interval, kept time.Duration, others ...gometrics.MetricSink) *Sink {
	r := &Sink{FanoutSink: append(gometrics.FanoutSink{memory}, others...), memory: memory, interval: interval, kept: kept}
	r.all.Store(&map[string]*series{})
	return r
}

// AddSample takes one sample.
func (r *Sink) AddSample(name []string, value float32) { r.AddSampleWithLabels(name, value, nil) }

// AddSampleWithLabels takes one sample.
func (r *Sink) AddSampleWithLabels(name []string, value float32, labels []gometrics.Label) {
	key := appendKey(make([]byte, 0, 128), name, labels)
	s, now := (*r.all.Load())[string(key)], time.Now()
	if s == nil {
		s = r.add(string(key), name, labels, now)
	}
	s.add(now, r.interval, value)
	if left := time.Duration(r.next.Load() - now.UnixNano()); left <= 0 || left > r.interval {
		r.next.Store(now.Truncate(r.interval).Add(r.interval).UnixNano())
		r.memory.Data() // begins the interval there, in case no counter or gauge does
	}
}

func appendKey(key []byte, name []string, labels []gometrics.Label) []byte {
	for _, part := range name {
		key = append(append(key, part...), '.')
	}
	for _, l := range labels {
		key = append(append(append(append(key, ';'), l.Name...), '='), l.Value...)
	}
	return key
}

// Declare makes a series without labels that Prometheus gets from now on, with or without samples.
func (r *Sink) Declare(name []string) {
	r.add(string(appendKey(nil, name, nil)), name, nil, time.Now()).declared.Store(true)
}

// forgetAfter is when a series that is no longer shown may be dropped. Raft has series for each server that it ever had.
const forgetAfter = 24 * time.Hour

func (r *Sink) add(k string, name []string, labels []gometrics.Label, now time.Time) *series {
	r.mu.Lock()
	defer r.mu.Unlock()
	old := *r.all.Load()
	if s := old[k]; s != nil {
		return s
	}
	all := make(map[string]*series, len(old)+1)
	for k, s := range old {
		if s.declared.Load() || s.idle(now) < r.kept+forgetAfter {
			all[k] = s
		}
	}
	s := &series{name: strings.ReplaceAll(strings.Join(name, "."), " ", "_"), labels: slices.Clone(labels), last: now}
	all[k] = s
	r.all.Store(&all)
	return s
}

// DisplayMetrics returns the last complete interval. It does not write to w.
func (r *Sink) DisplayMetrics(w http.ResponseWriter, req *http.Request) (any, error) {
	v, err := r.memory.DisplayMetrics(w, req)
	return r.complete(v), err
}

// Stream encodes each interval when it is complete, until ctx ends.
func (r *Sink) Stream(ctx context.Context, encoder gometrics.Encoder) {
	r.memory.Stream(ctx, completing{encoder, r})
}

type completing struct {
	gometrics.Encoder
	r *Sink
}

func (c completing) Encode(v any) error { return c.Encoder.Encode(c.r.complete(v)) }

// complete adds the samples to the summary of an interval.
func (r *Sink) complete(v any) any {
	summary, ok := v.(gometrics.MetricsSummary)
	if !ok {
		return v
	}
	for _, s := range *r.all.Load() {
		if sample, ok := s.sample(summary.Timestamp, r.interval); ok {
			summary.Samples = append(summary.Samples, sample)
		}
	}
	slices.SortFunc(summary.Samples, func(a, b gometrics.SampledValue) int { return strings.Compare(a.Hash, b.Hash) })
	return summary
}
