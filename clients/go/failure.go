package slotcast

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"slotcast/internal/pb"
)

// These bound only what is sent. The broker decides what it keeps.
const (
	causesMax       = 8
	failureBytesMax = 8000
	cutMark         = "\n[…]\n"
)

// Failure describes the error of a handler, which may be written in any language.
type Failure struct {
	// Type is the name of the error's type. It is "panic" for a panic.
	Type string
	// Message is the text of the error.
	Message string
	// Stack has the frames of the stack trace. In Go, only a panic or an error that prints its frames with %+v has one.
	Stack string
	// Causes has the errors that have led to this one, beginning with its direct cause.
	Causes []FailureCause
	// Truncated is true if some text or some causes were left out because the error was too long.
	Truncated bool
}

// FailureCause is an error that has led to a [Failure]. Its fields mean the same as those of the Failure.
type FailureCause struct{ Type, Message, Stack string }

// Attempt is one failed attempt of a job.
type Attempt struct {
	// Worker is the name of the worker that made the attempt.
	Worker string
	// StartedAt and EndedAt are when the attempt began and ended. StartedAt is zero if it is not known.
	StartedAt, EndedAt time.Time
	// Reason is the beginning of the handler's error. It is "timeout" after a time limit, and "lease" if the worker
	// crashed or lost its connection.
	Reason string
}

// String returns the whole failure as text, with its stack traces and causes. It returns "" for a nil Failure.
func (f *Failure) String() string {
	if f == nil {
		return ""
	}
	lines := []string{FailureCause{f.Type, f.Message, f.Stack}.text()}
	for _, cause := range f.Causes {
		lines = append(lines, "Caused by: "+cause.text())
	}
	if f.Truncated {
		lines = append(lines, "(truncated)")
	}
	return strings.Join(lines, "\n")
}

func (c FailureCause) text() string {
	head := c.Type + c.Message
	if c.Type != "" && c.Message != "" {
		head = c.Type + ": " + c.Message
	}
	return strings.TrimRight(head+"\n"+c.Stack, "\n")
}

// FailureOf describes an error in the way in which a worker stores it, and returns nil for nil. The causes are the
// errors that err wraps or joins. Of more than eight causes, it keeps the first four and the last four.
func FailureOf(err error) *Failure {
	if err == nil {
		return nil
	}
	all := slices.DeleteFunc(slices.Collect(within(err, causesOf)), func(each error) bool {
		_, isStandIn := each.(*recordedError)
		return isStandIn || isDataError(each) || reflect.TypeOf(each).String() == "slotcast.unrecoverable"
	})
	f := &Failure{Truncated: len(all) > 1+causesMax}
	if f.Truncated {
		all = slices.Delete(all, 1+causesMax/2, len(all)-causesMax/2)
	}
	for i, each := range all {
		part := describe(each)
		if part = (FailureCause{f.fit(part.Type), f.fit(part.Message), f.fit(part.Stack)}); i > 0 {
			f.Causes = append(f.Causes, part)
		} else {
			f.Type, f.Message, f.Stack = part.Type, part.Message, part.Stack
		}
	}
	return f
}

// FailureWithoutData describes an error as [FailureOf] does, for spans and other places that must not show a job's
// data. An error of Validate or of a conversion to or from JSON may quote the data, so only its type is kept.
func FailureWithoutData(err error) *Failure {
	if found := find(err, isDataError); found != nil {
		return &Failure{Type: FailureOf(found).Type}
	}
	return FailureOf(err)
}

// dataError marks an error whose text may quote the data or the result of a job.
type dataError struct{ error }

func (e dataError) Error() string { return format("%v", e.error) }

func (e dataError) Unwrap() error { return e.error }

func isDataError(err error) bool {
	_, ok := err.(dataError)
	return ok
}

// causesOf also looks into a panic, whose value errors.Is and errors.As do not see.
func causesOf(err error) []error {
	if panicked, _ := err.(*PanicError); panicked != nil {
		return []error{as[error](panicked.Value)}
	}
	return wrappedBy(err)
}

func describe(err error) FailureCause {
	if panicked, _ := err.(*PanicError); panicked != nil {
		return FailureCause{"panic", format("%v", panicked.Value), panicFrames(string(panicked.Stack))}
	}
	message := format("%v", err)
	return FailureCause{fmt.Sprintf("%T", err), message, printedFrames(err, message)}
}

// format is Sprintf, which survives a method that panics, but not one that does so with such a value again.
func format(verb string, value any) (text string) {
	defer func() {
		if recover() != nil {
			text = "(printing it has panicked)"
		}
	}()
	return fmt.Sprintf(verb, value)
}

// panicFrames leaves out the header of a stack, and the frames that have caught the panic.
func panicFrames(stack string) string {
	if _, below, ok := strings.Cut(stack, "\npanic("); ok {
		if lines := strings.SplitN(below, "\n", 3); len(lines) == 3 {
			stack = lines[2]
		}
	}
	return strings.TrimRight(stack, "\n")
}

// printedFrames picks the places in source files out of what %+v prints, each with the line of its function.
func printedFrames(err error, message string) string {
	if _, ok := err.(fmt.Formatter); !ok {
		return ""
	}
	text := format("%+v", err)
	if causes := wrappedBy(err); len(causes) == 1 {
		text = strings.TrimPrefix(text, format("%+v", causes[0])) // those frames are listed with the cause
	}
	var frames strings.Builder
	above := ""
	for line := range strings.Lines(strings.Replace(text, message, "", 1)) {
		if strings.Contains(line, ".go:") || strings.Contains(line, ".s:") {
			frames.WriteString(above + line)
			above = ""
		} else if above = line; strings.Trim(line, ": \t\n") == "" {
			above = ""
		}
	}
	return strings.TrimRight(frames.String(), "\n")
}

// fit returns valid UTF-8, which is the head and the tail of a text that is too long.
func (f *Failure) fit(text string) string {
	if len(text) > failureBytesMax {
		half := (failureBytesMax - len(cutMark)) / 2
		head, tail := half, len(text)-half
		for range utf8.UTFMax - 1 {
			if !utf8.RuneStart(text[head]) {
				head--
			}
			if !utf8.RuneStart(text[tail]) {
				tail++
			}
		}
		text, f.Truncated = text[:head]+cutMark+text[tail:], true
	}
	return strings.ToValidUTF8(text, "\uFFFD")
}

func (f *Failure) wire() *pb.JobFailure {
	failure := &pb.JobFailure{Type: f.Type, Message: f.Message, Stack: f.Stack, Truncated: f.Truncated}
	for _, cause := range f.Causes {
		failure.Causes = append(failure.Causes, &pb.JobFailureCause{Type: cause.Type, Message: cause.Message, Stack: cause.Stack})
	}
	return failure
}

func storedFailure(job *pb.Job) *Failure {
	stored := job.GetFailure()
	if stored == nil {
		return nil
	}
	f := &Failure{Type: stored.Type, Message: stored.Message, Stack: stored.Stack, Truncated: stored.Truncated}
	for _, cause := range stored.Causes {
		f.Causes = append(f.Causes, FailureCause{cause.Type, cause.Message, cause.Stack})
	}
	return f
}

func storedAttempts(job *pb.Job) (attempts []Attempt) {
	for _, each := range job.GetAttempts() {
		attempts = append(attempts, Attempt{each.Worker, timeOf(each.StartTime), timeOf(each.EndTime), each.Reason})
	}
	return attempts
}
