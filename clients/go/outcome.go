package slotcast

import (
	"errors"
	"fmt"
	"iter"
	"reflect"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"slotcast/internal/pb"
)

const errorsSearchedMax = 1 << 16

var errExited = errors.New("the handler has called runtime.Goexit")

// Unrecoverable marks the error of a handler, so that its job becomes a dead letter at once. It keeps nil.
func Unrecoverable(err error) error {
	if err == nil {
		return nil
	}
	return unrecoverable{err}
}

type unrecoverable struct{ error }

func (e unrecoverable) Unwrap() error { return e.error }

// IsUnrecoverable tells whether the error of a handler comes from [Unrecoverable].
func IsUnrecoverable(err error) bool {
	_, isFinal := find[unrecoverable](err)
	return isFinal
}

// RetryLater is an error for a handler to return. The job runs again after the delay, and the attempt does not count.
func RetryLater(delay time.Duration) error { return retryLater(min(max(delay, 0), delayMax)) }

type retryLater time.Duration

func (e retryLater) Error() string { return fmt.Sprint("slotcast: retry in ", time.Duration(e)) }

// IsRetryLater tells whether the error of a handler comes from [RetryLater], and so is no failure.
func IsRetryLater(err error) bool {
	_, isLater := find[retryLater](err)
	return isLater && !IsUnrecoverable(err)
}

// PanicError is the failure of a handler or middleware that panicked.
type PanicError struct {
	Value any
	Stack []byte
}

func (e *PanicError) Error() string { return "panic: " + format("%v", e.Value) }

func catch(f func() error) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = &PanicError{value, debug.Stack()}
		}
	}()
	return f()
}

// within yields an error and those below it, in the order of errors.Is. Unlike that, it ends despite a cycle.
func within(err error, below func(error) []error) iter.Seq[error] {
	return func(yield func(error) bool) {
		isSeen := map[error]bool{}
		for rest, steps := []error{err}, 0; len(rest) > 0 && steps < errorsSearchedMax; steps++ {
			each := rest[len(rest)-1]
			if rest = rest[:len(rest)-1]; each == nil {
				continue
			}
			if reflect.ValueOf(each).Kind() == reflect.Pointer {
				if isSeen[each] {
					continue
				}
				isSeen[each] = true
			}
			if !yield(each) {
				return
			}
			more := below(each)
			for _, cause := range slices.Backward(more[:min(len(more), max(errorsSearchedMax-len(rest), 0))]) {
				rest = append(rest, cause)
			}
		}
	}
}

// wrappedBy survives an error that is a nil pointer, whose methods panic.
func wrappedBy(err error) []error {
	defer func() { _ = recover() }()
	switch err := err.(type) {
	case interface{ Unwrap() error }:
		return []error{err.Unwrap()}
	case interface{ Unwrap() []error }:
		return err.Unwrap()
	}
	return nil
}

// find is errors.AsType for any error of a user.
func find[E error](err error) (found E, ok bool) {
	defer func() { _ = recover() }()
	for each := range within(err, wrappedBy) {
		if match, ok := each.(E); ok {
			return match, true
		}
		if custom, ok := each.(interface{ As(any) bool }); ok && custom.As(&found) {
			return found, true
		}
	}
	return found, false
}

// wraps tells whether the target is within any error of a user.
func wraps(err, target error) bool {
	for each := range within(err, wrappedBy) {
		if each == target {
			return true
		}
	}
	return false
}

func released(delay time.Duration) *pb.JobOutcome {
	return &pb.JobOutcome{Outcome: &pb.JobOutcome_Released{Released: wireDuration(&delay)}}
}

// outcomeOf takes the error of a handler.
func outcomeOf(err error) *pb.JobOutcome {
	if IsUnrecoverable(err) {
		return &pb.JobOutcome{Outcome: &pb.JobOutcome_Rejected{Rejected: reasonOf(err)}, Failure: FailureOf(err).wire()}
	}
	if delay, ok := find[retryLater](err); ok {
		return released(time.Duration(delay))
	}
	return &pb.JobOutcome{Outcome: &pb.JobOutcome_Failed{Failed: reasonOf(err)}, Failure: FailureOf(err).wire()}
}

// reasonOf adds the error's type to a text of one word, unless that type says nothing either.
func reasonOf(err error) string {
	if marked, ok := err.(unrecoverable); ok {
		err = marked.error
	}
	text, kind := shorten(format("%v", err)), fmt.Sprintf("%T", err)
	switch {
	case text == "":
		return shorten(kind)
	case strings.Contains(text, " ") || strings.HasPrefix(kind, "*errors.") || strings.HasPrefix(kind, "*fmt."):
		return text
	}
	return shorten(kind + ": " + text)
}
