package slotcast

import (
	"errors"
	"fmt"
	"runtime/debug"
	"strings"
	"time"

	"slotcast/internal/pb"
)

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

// RetryLater is an error for a handler to return. The job runs again after the delay, and the attempt does not count.
func RetryLater(delay time.Duration) error { return retryLater(min(max(delay, 0), delayMax)) }

type retryLater time.Duration

func (e retryLater) Error() string { return fmt.Sprint("slotcast: retry in ", time.Duration(e)) }

// PanicError is the failure of a handler that panicked.
type PanicError struct {
	Value any
	Stack []byte
}

func (e *PanicError) Error() string { return fmt.Sprint("panic: ", e.Value) }

func catch(f func() error) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = &PanicError{value, debug.Stack()}
		}
	}()
	return f()
}

// find is errors.AsType for an error that may be a nil pointer, whose methods panic.
func find[E error](err error) (found E, ok bool) {
	defer func() { _ = recover() }()
	return errors.AsType[E](err)
}

func released(delay time.Duration) *pb.JobOutcome {
	return &pb.JobOutcome{Outcome: &pb.JobOutcome_Released{Released: wireDuration(&delay)}}
}

// outcomeOf takes the error of a handler.
func outcomeOf(err error) *pb.JobOutcome {
	if _, ok := find[unrecoverable](err); ok {
		return &pb.JobOutcome{Outcome: &pb.JobOutcome_Rejected{Rejected: reasonOf(err)}}
	}
	if delay, ok := find[retryLater](err); ok {
		return released(time.Duration(delay))
	}
	return &pb.JobOutcome{Outcome: &pb.JobOutcome_Failed{Failed: reasonOf(err)}}
}

// reasonOf adds the error's type to a text of one word, unless that type says nothing either.
func reasonOf(err error) string {
	if marked, ok := err.(unrecoverable); ok {
		err = marked.error
	}
	text, kind := shorten(fmt.Sprint(err)), fmt.Sprintf("%T", err) // Sprint catches the panic of a nil pointer
	switch {
	case text == "":
		return shorten(kind)
	case strings.Contains(text, " ") || strings.HasPrefix(kind, "*errors.") || strings.HasPrefix(kind, "*fmt."):
		return text
	}
	return shorten(kind + ": " + text)
}
