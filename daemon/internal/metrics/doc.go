// Package metrics keeps the samples of metrics, such as the times of requests, at little cost.
package metrics
