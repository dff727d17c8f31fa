// Records the error of a step as JSON, and makes it again in a later run, which may be in another process.

package slotcast

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"sync/atomic"
)

// The errors of a job's 1,000 cells fit into one frame.
const recordBytesMax = 24 << 10

// Handlers often compare these with ==.
var knownSentinels = []error{context.Canceled, io.EOF, io.ErrUnexpectedEOF}

// errorRecord is what the node stores for a step whose error the handler has gone past.
type errorRecord struct {
	Type    string `json:"type"`
	Message string `json:"message"`
	// Go has the error as an errorWriter writes it, and Errors counts it and its causes.
	Go     any `json:"go,omitzero"`
	Errors int `json:"errors,omitzero"`
	stepEnd
}

// stepEnd tells how a step has come by its error.
type stepEnd struct {
	// From names the steps inside this one whose errors it has passed on.
	From []string `json:"from,omitzero"`
	// IsPanic means that the error is a *PanicError with the value of the function's panic.
	IsPanic bool `json:"panic,omitzero"`
	// IsCancelled means that the handler has cancelled the step's context.
	IsCancelled bool `json:"cancelled,omitzero"`
	// IsAlone means that no other call ran beside the step.
	IsAlone bool `json:"alone,omitzero"`
}

// recordOf leaves out more and more of an error's data until the rest fits.
func recordOf(err error, end stepEnd) (text []byte) {
	failure := FailureOf(err)
	record := errorRecord{Type: failure.Type, Message: shorten(failure.Message), Errors: countErrors(err), stepEnd: end}
	for _, w := range []errorWriter{{depthMax: 8, sizeMax: recordBytesMax}, {depthMax: 3, sizeMax: 1024}, {depthMax: 1, sizeMax: 128}} {
		if catch(func() error {
			record.Go = w.writeBoxed(err, 0)
			text = must(json.Marshal(record))
			return nil
		}) == nil && len(text) <= recordBytesMax {
			return text
		}
	}
	record.Go, record.From = nil, end.From[:min(len(end.From), 8)]
	return must(json.Marshal(record))
}

// revive makes a recorded error again. It fails rather than return one that could take another branch.
func revive(text []byte) (thrown error, _ stepEnd, fault error) {
	var record errorRecord
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&record); err != nil {
		return nil, stepEnd{}, fmt.Errorf("its record is not valid: %w", err)
	}
	panicked := catch(func() error {
		readData(reflect.ValueOf(&thrown).Elem(), record.Go)
		if thrown != nil {
			thrown = revived(original(thrown), record.Go.(map[string]any)["message"].(string))
		}
		return nil
	})
	switch _, isPanic := original(thrown).(*PanicError); {
	case panicked != nil:
		fault = errors.New(format("%v", panicked.(*PanicError).Value))
	case thrown == nil:
		fault = errors.New("it was too large, or a worker in another language has recorded it")
	case countErrors(thrown) != record.Errors || record.IsPanic && !isPanic:
		fault = errors.New("not all its causes could be stored")
	default:
		return thrown, record.stepEnd, nil
	}
	return nil, stepEnd{}, fmt.Errorf("%w (%s: %s)", fault, record.Type, record.Message)
}

func countErrors(err error) (count int) {
	for each := range within(err, wrappedBy) {
		if _, isStandIn := each.(*recordedError); !isStandIn {
			count++
		}
	}
	return count
}

// recordedError stands in for an error that was made again. It wraps that, so errors.As finds the real type.
type recordedError struct {
	made        error
	message     string
	isInspected atomic.Bool           // by errors.Is or errors.As
	sentinel    atomic.Pointer[error] // the one that errors.Is has found it to be
}

// revived returns the error itself if that is as good as the first one. One with an address is not, since it may be a sentinel.
func revived(made error, message string) error {
	standIn := &recordedError{made: made, message: message}
	for _, sentinel := range knownSentinels {
		if isAlike(made, sentinel) {
			return sentinel
		}
	}
	if !hasAddress(reflect.TypeOf(made)) && wrappedBy(made) == nil && format("%v", made) == message {
		return made
	}
	return standIn
}

// hasAddress tells whether == may compare an address in a value of this type.
func hasAddress(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Struct:
		for field := range t.Fields() {
			if t.Comparable() && hasAddress(field.Type) {
				return true
			}
		}
	case reflect.Array:
		return hasAddress(t.Elem())
	case reflect.Pointer, reflect.Interface, reflect.Chan:
		return true
	}
	return false
}

func (e *recordedError) Error() string { return e.message }

func (e *recordedError) Unwrap() error { return e.made }

func (e *recordedError) As(any) bool {
	e.isInspected.Store(true)
	return false
}

// Is knows a sentinel by its type and its content, since its address differs between programs.
func (e *recordedError) Is(target error) bool {
	e.isInspected.Store(true)
	if isAlike(e.made, original(target)) {
		e.sentinel.Store(&target)
		return true
	}
	return find(e.made, func(each error) bool { return isAlike(each, original(target)) }) != nil
}

// standsFor also knows what errors.As and errors.Is have found in a stand-in, which was the error itself the first time.
func standsFor(thrown, err error) bool {
	if standIn, ok := err.(*recordedError); ok {
		if sentinel := standIn.sentinel.Load(); isSame(thrown, standIn.made) || sentinel != nil && isSame(thrown, *sentinel) {
			return true
		}
	}
	return isSame(thrown, err)
}

func isAlike(a, b error) bool {
	dataOf := func(err error) any {
		return (&errorWriter{depthMax: 1, sizeMax: 128}).write(addressable(reflect.ValueOf(err)), 0)
	}
	return reflect.TypeOf(a) == reflect.TypeOf(b) && format("%v", a) == format("%v", b) && reflect.DeepEqual(dataOf(a), dataOf(b))
}

func original(err error) error {
	if standIn, ok := err.(*recordedError); ok {
		return standIn.made
	}
	return err
}
