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

// Unrecoverable marks an error that another attempt would not fix. If a handler returns it, the job becomes a dead job
// at once. Unrecoverable returns nil for nil.
func Unrecoverable(err error) error {
	if err == nil {
		return nil
	}
	return unrecoverable{err}
}

type unrecoverable struct{ error }

func (e unrecoverable) Unwrap() error { return e.error }

// IsUnrecoverable reports whether a handler's error comes from [Unrecoverable]. A join of errors counts if at least one
// of them does, and all the others come from [RetryLater].
func IsUnrecoverable(err error) bool { return meaningOf(err).isFinal }

// RetryLater returns an error with which a handler postpones its job. The job runs again after the delay, and the
// attempt does not count as a failure.
func RetryLater(delay time.Duration) error { return retryLater(min(max(delay, 0), delayMax)) }

type retryLater time.Duration

func (e retryLater) Error() string { return fmt.Sprint("slotcast: retry in ", time.Duration(e)) }

// IsRetryLater reports whether a handler's error comes from [RetryLater] or is [ErrParked], and so is not a failure. A
// join of errors counts if all of them do, and then postpones the job by the longest delay.
func IsRetryLater(err error) bool { return meaningOf(err).isLater }

// meaning is what an error asks of the worker. It is zero for an ordinary failure.
type meaning struct {
	isFinal, isLater bool
	delay            time.Duration
}

// markOf goes by the names of the types, so that it knows those of another copy of this package too.
func markOf(err error) (_ meaning) {
	defer func() { _ = recover() }()
	var later retryLater
	custom, hasAs := err.(interface{ As(any) bool })
	switch kind := reflect.TypeOf(err).String(); {
	case kind == "slotcast.unrecoverable" || hasAs && wrappedBy(err) == nil && custom.As(new(unrecoverable)):
		return meaning{isFinal: true}
	case kind == "slotcast.parked":
		return meaning{isLater: true}
	case kind == "slotcast.retryLater":
		return meaning{isLater: true, delay: time.Duration(reflect.ValueOf(err).Int())}
	case hasAs && wrappedBy(err) == nil && custom.As(&later):
		return meaning{isLater: true, delay: time.Duration(later)}
	}
	return meaning{}
}

func isMark(err error) bool { return markOf(err) != meaning{} }

func meaningOf(err error) (all meaning) {
	for each := range within(err, decidingCauses) {
		if mark := markOf(each); mark != (meaning{}) {
			all = meaning{isFinal: all.isFinal || mark.isFinal, isLater: true, delay: max(all.delay, mark.delay)}
		} else if !slices.ContainsFunc(decidingCauses(each), func(cause error) bool { return cause != nil }) {
			return meaning{}
		}
	}
	all.isLater = all.isLater && !all.isFinal
	return all
}

var errorfOfSeveral = reflect.TypeOf(fmt.Errorf("%w%w", ErrInvalid, ErrInvalid))

// decidingCauses ends at a mark. Errorf with several %w is no join: its other errors explain the one with the mark.
func decidingCauses(err error) []error {
	if isMark(err) {
		return nil
	}
	if reflect.TypeOf(err) != errorfOfSeveral {
		return wrappedBy(err)
	}
	return slices.DeleteFunc(slices.Clone(wrappedBy(err)), func(cause error) bool { return find(cause, isMark) == nil })
}

// PanicError is the error of a handler or a middleware that has panicked.
type PanicError struct {
	// Value is the value that was passed to panic.
	Value any
	// Stack is the stack trace of the goroutine that has panicked.
	Stack []byte
}

// Error returns a text with the value of the panic.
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

// multiError is the join of github.com/hashicorp/go-multierror, whose Unwrap makes it look like a chain.
type multiError interface {
	WrappedErrors() []error
	ErrorOrNil() error
}

// wrappedBy survives an error that is a nil pointer, whose methods panic.
func wrappedBy(err error) []error {
	defer func() { _ = recover() }()
	switch err := err.(type) {
	case interface{ Unwrap() []error }:
		return err.Unwrap()
	case multiError:
		return err.WrappedErrors()
	case interface{ Unwrap() error }:
		return []error{err.Unwrap()}
	case interface{ Errors() []error }: // such as an aggregate of Kubernetes
		return err.Errors()
	}
	return nil
}

// find returns the first match within any error of a user, or nil.
func find(err error, matches func(error) bool) error {
	for each := range within(err, wrappedBy) {
		if matches(each) {
			return each
		}
	}
	return nil
}

func wraps(err, target error) bool {
	return find(err, func(each error) bool { return isSame(each, target) }) != nil
}

func released(delay time.Duration) *pb.JobOutcome {
	return &pb.JobOutcome{Outcome: &pb.JobOutcome_Released{Released: wireDuration(&delay)}}
}

// outcomeOf takes the error of a handler.
func outcomeOf(err error) *pb.JobOutcome {
	if meant := meaningOf(err); meant.isFinal {
		return &pb.JobOutcome{Outcome: &pb.JobOutcome_Rejected{Rejected: reasonOf(err)}, Failure: FailureOf(err).wire()}
	} else if meant.isLater {
		return released(meant.delay)
	}
	return &pb.JobOutcome{Outcome: &pb.JobOutcome_Failed{Failed: reasonOf(err)}, Failure: FailureOf(err).wire()}
}

// reasonOf adds the error's type to a text of one word, unless that type says nothing either.
func reasonOf(err error) string {
	if marked, ok := original(err).(unrecoverable); ok {
		err = marked.error
	}
	text, kind := shorten(format("%v", err)), fmt.Sprintf("%T", original(err))
	switch {
	case text == "":
		return shorten(kind)
	case strings.Contains(text, " ") || strings.HasPrefix(kind, "*errors.") || strings.HasPrefix(kind, "*fmt."):
		return text
	}
	return shorten(kind + ": " + text)
}
