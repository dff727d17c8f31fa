package slotcast

import (
	"fmt"

	"slotcast/internal/testjob"
)

// testJob is a *Job of any type, as package slotcasttest hands it over.
type testJob interface {
	prepare() error
	progressRecorder() *testjob.Recorder
}

func init() {
	testjob.Prepare = func(job any) error { return job.(testJob).prepare() }
	testjob.RecorderOf = func(job any) *testjob.Recorder { return job.(testJob).progressRecorder() }
	testjob.Marshal, testjob.SignalValue, testjob.Unmarshal = marshal, signalValue, unmarshal
}

func (j *Job[T]) prepare() error {
	text, err := marshal(j.Data)
	if err != nil {
		return fmt.Errorf("JSON cannot hold the data: %w", err)
	}
	var data T
	if err := unmarshal(text, &data); err != nil {
		return fmt.Errorf("the data is %w", err)
	}
	j.Data, j.recorder = data, new(testjob.Recorder)
	return nil
}

func (j *Job[T]) progressRecorder() *testjob.Recorder { return j.recorder }
