// Package testjob lets package slotcasttest reach the private part of a job, which so stays out of the public API.
package testjob

import (
	"slices"
	"sync"
)

// Package slotcast sets these functions. Their argument is a *slotcast.Job of any type, since a variable cannot be
// generic.
var (
	// Prepare passes the job's data through JSON, as a queue does, and gives the job a Recorder.
	Prepare func(job any) error
	// RecorderOf returns nil for a job that was not prepared.
	RecorderOf func(job any) *Recorder
)

// Package slotcast also sets these, so that the values of a test become JSON as real ones do.
var (
	Marshal, SignalValue func(value any) ([]byte, error)
	Unmarshal            func(text []byte, pointer any) error
)

// Recorder keeps the progress that a handler reports, from any goroutine, and has its journal.
type Recorder struct {
	Journal Journal

	mu    sync.Mutex
	texts [][]byte
}

// Add records one value as JSON.
func (r *Recorder) Add(text []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.texts = append(r.texts, text)
}

// All returns the values so far, oldest first.
func (r *Recorder) All() [][]byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.texts)
}
