// The errors that a handler has got from its steps and children, and what they mean for the outcome of its attempt.

package slotcast

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"unsafe"

	"slotcast/internal/pb"
)

var joinType = reflect.TypeOf(errors.Join(ErrParked))

// stepError is the error of a step or of a set of children.
type stepError struct {
	stepEnd
	err     error
	call    *cellCall
	pending *pb.CaughtError // nil once a request has carried it, or if it needs no record
	isSeen  bool            // the handler has gone on past it
	calls   uint32          // how many had begun when the handler got it
}

// stepErrors are in the order in which the handler has got them. They need the worker's lock.
type stepErrors []*stepError

// goOn notes that the handler has begun a call.
func (all stepErrors) goOn() {
	for i := len(all) - 1; i >= 0; i-- {
		all[i].isSeen = true
	}
}

func (all stepErrors) pending() (caught []*pb.CaughtError) {
	for _, each := range all {
		if each.pending != nil {
			caught = append(caught, each.pending)
		}
	}
	return caught
}

// leave needs no record of the errors inside a step that has ended, and of all errors for nil.
func (all stepErrors) leave(step *cellCall) {
	for _, each := range all {
		if step == nil || each.call.isWithin(step) {
			each.pending = nil
		}
	}
}

// foundIn returns those that an error is or wraps. Several steps may have returned one sentinel, so each occurrence
// stands for the latest of them. It calls the methods of a user's errors, so it takes a copy and no lock.
func (all stepErrors) foundIn(err error) (found stepErrors) {
	isFound := false
	below := func(each error) []error {
		if isFound {
			return nil
		}
		return causesOf(each)
	}
	for each := range occurrences(err, below) {
		_, isPanic := each.(*PanicError)
		isFound = false
		for _, candidate := range slices.Backward(all) {
			if !slices.Contains(found, candidate) && (standsFor(each, candidate.err) || isPanic && candidate.IsPanic) {
				found, isFound = append(found, candidate), true
				break
			}
		}
	}
	return found
}

// occurrences is like within, but yields a sentinel that a join has twice also twice.
func occurrences(err error, below func(error) []error) func(func(error) bool) {
	return func(yield func(error) bool) {
		for rest, steps := []error{err}, 0; len(rest) > 0 && steps < errorsSearchedMax; steps++ {
			each := rest[0]
			if rest = rest[1:]; each != nil && !yield(each) {
				return
			}
			if len(rest) < errorsSearchedMax {
				rest = append(rest, below(each)...)
			}
		}
	}
}

// storedNames returns the cells whose errors the node must forget, so that these errors get a real retry.
func (all stepErrors) storedNames() (names []string) {
	for _, each := range all {
		if names = append(names, each.From...); each.pending == nil {
			names = append(names, each.call.name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (all stepErrors) filter(keeps func(*stepError) bool) stepErrors {
	return slices.DeleteFunc(slices.Clone(all), func(each *stepError) bool { return !keeps(each) })
}

// isSame also takes errors that == would panic at, and those that do not equal themselves because of a NaN or a function.
func isSame(a, b error) bool {
	if *(*[2]unsafe.Pointer)(unsafe.Pointer(&a)) == *(*[2]unsafe.Pointer)(unsafe.Pointer(&b)) {
		return true
	}
	if reflect.TypeOf(a) != reflect.TypeOf(b) || a != nil && !reflect.ValueOf(a).Comparable() {
		return reflect.DeepEqual(a, b)
	}
	return a == b
}

// ending is what the journal adds to the outcome of an attempt.
type ending struct {
	parked   *pb.ParkedJob
	failure  error // the attempt ends with it, whatever the handler and the middleware return
	rethrown []string
}

// endingOf takes the handler's error. No call is open any more, so it needs no lock.
func (j *journal) endingOf(err error) (end ending) {
	// A step has dealt with the errors inside it.
	outermost := j.errors.filter(func(each *stepError) bool { return each.call.inside == nil || !each.call.inside.hasEnded })
	found := outermost.foundIn(err)
	lost := outermost.filter(func(each *stepError) bool {
		isLeft := err == nil && j.left[each.call]
		return !each.isSeen && !each.IsCancelled && (j.parked != nil || isLeft)
	})
	switch {
	case j.fatal != nil:
		end.failure = j.fatal
	case len(found) == 1 && j.hasDiverged(found[0]):
		end.failure = Unrecoverable(fmt.Errorf("the handler went on past the error of the step %q in an earlier run, "+
			"but not now. Test it with errors.Is or errors.As, not with == or its type: %w", found[0].call.name, err))
	case found != nil && j.parked != nil:
		if end.failure = withoutParked(err); wraps(end.failure, ErrParked) && !IsUnrecoverable(end.failure) {
			end.failure = found[0].err
		}
	case found == nil && len(lost) > 0:
		end.failure = fmt.Errorf("%w (the handler has not returned this error of %q. To ignore it beside a wait, handle "+
			"it inside the step's function)", lost[0].err, lost[0].call.name)
	case j.parked != nil:
		end.parked = &pb.ParkedJob{Cells: j.parked, Caught: j.errors.pending(), RunsAgain: j.runsAgain}
	}
	// What has made the handler cancel a step need not happen in the next attempt.
	end.rethrown = append(found, j.errors.filter(func(each *stepError) bool { return each.IsCancelled })...).storedNames()
	return end
}

// hasDiverged finds a handler that has not known a recorded error, because == and type switches see only its stand-in.
func (j *journal) hasDiverged(e *stepError) bool {
	standIn, ok := e.err.(*recordedError)
	return ok && e.call.isReplayed && e.IsAlone && e.calls == j.calls && !standIn.isInspected.Load()
}

// withoutParked takes ErrParked out of joins.
func withoutParked(err error) error {
	if isSame(err, ErrParked) {
		return nil
	} else if reflect.TypeOf(err) != joinType {
		return err
	}
	var rest []error
	for _, each := range wrappedBy(err) {
		rest = append(rest, withoutParked(each))
	}
	if rest = slices.DeleteFunc(rest, func(each error) bool { return each == nil }); len(rest) == 1 {
		return rest[0]
	}
	return errors.Join(rest...)
}
