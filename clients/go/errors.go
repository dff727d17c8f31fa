package slotcast

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"slotcast/internal/pb"
)

var (
	// ErrInDoubt means that a write may or may not have taken effect. It is wrapped together with its cause, such as a
	// deadline, so check for ErrInDoubt first.
	ErrInDoubt = errors.New("slotcast: the outcome is unknown")
	// ErrClosed means that the client has been closed.
	ErrClosed = errors.New("slotcast: the client is closed")
	// ErrInvalid means that an argument or an option is invalid, so the command or the job was not sent.
	ErrInvalid = errors.New("slotcast: invalid argument")
	// ErrLeaseLost is the [context.Cause] of a handler's context when another worker or consumer may have its job or
	// entry.
	ErrLeaseLost = errors.New("slotcast: the lease is lost")
	// ErrJobTimeout is the cause of a handler's context when the attempt has reached its time limit. It wraps
	// ErrLeaseLost.
	ErrJobTimeout error = &leaseEnd{"slotcast: the job has reached its time limit"}
	// ErrJobRemoved is the cause of a handler's context when somebody has removed the job. It wraps ErrLeaseLost.
	ErrJobRemoved error = &leaseEnd{"slotcast: the job was removed"}
	// errShutdownTimeout is what the log says when a worker has closed without waiting longer.
	errShutdownTimeout error = &leaseEnd{"slotcast: the handler has outlasted the ShutdownTimeout of a close"}
	// ErrJobUnknown means that the queue does not know a job. The job was never added, was removed, or has been
	// forgotten.
	ErrJobUnknown = errors.New("slotcast: the job is unknown: it was removed, forgotten or never added")
	// ErrJobDead means that the job that you have waited for has failed for good. A [*DeadJobError] wraps it.
	ErrJobDead = errors.New("slotcast: the job is dead")
	// ErrResultDropped means that the job that you have waited for is done, but that its result could not be stored.
	// The text of the error says why.
	ErrResultDropped = errors.New("slotcast: the job is done, but its result was dropped")
	// ErrNotSent means that [Queue.AddMany] has not sent a job, because another job has failed.
	ErrNotSent = errors.New("slotcast: the job was not sent")
)

// leaseEnd is an ErrLeaseLost whose text tells only what has happened.
type leaseEnd struct{ text string }

func (e *leaseEnd) Error() string { return e.text }

func (e *leaseEnd) Unwrap() error { return ErrLeaseLost }

// DeadJobError is the error of [Queue.Run] and [Queue.Wait] for a dead job. It wraps [ErrJobDead].
type DeadJobError struct {
	// Reason says why the job's last attempt has failed.
	Reason string
	// Failure is the handler's error in the last failed attempt. It is nil if there was none, as after a time limit.
	Failure *Failure
	// Attempts has the last eight failed attempts at most, oldest first.
	Attempts []Attempt
}

// Error returns a text with the reason for the job's death.
func (e *DeadJobError) Error() string { return ErrJobDead.Error() + ": " + e.Reason }

// Unwrap returns [ErrJobDead].
func (e *DeadJobError) Unwrap() error { return ErrJobDead }

// ReplyError is the error with which a node has refused a command.
type ReplyError struct {
	// Code is the first word of the error, such as WRONGTYPE.
	Code string
	// Text is the whole error, including its code.
	Text string
	// Reason tells apart errors that share a Code, such as QUOTA. docs/reference/errors.md lists the reasons.
	Reason string

	retryDelay time.Duration // 0 if waiting does not help
}

// Error returns the Text.
func (e *ReplyError) Error() string { return e.Text }

func (e *ReplyError) is(codes ...string) bool { return slices.Contains(codes, e.Code) }

func (e *ReplyError) refusesLogin() bool { return e.is("NOAUTH", "WRONGPASS", "DENIED") }

// passes tells whether a later attempt, or one at another node, may succeed.
func (e *ReplyError) passes() bool {
	return e.retryDelay > 0 || e.is("INDOUBT", "LOADING", "READONLY", "MASTERDOWN")
}

// redirect means that another node leads the slot, and that nothing was done.
type redirect struct{ moved *pb.SlotMoved }

func (r redirect) Error() string {
	return fmt.Sprintf("MOVED %d %s", r.moved.GetSlot(), addressOf(r.moved.GetLeader()))
}

// linkError means that a node cannot be reached, or has ended a call.
type linkError struct{ address, reason string }

func (e linkError) Error() string { return e.address + ": " + e.reason }

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %w", ErrInvalid, fmt.Errorf(format, args...))
}

// Nodes before 0.5 send no reason, or only the code. These answers of theirs are fixed.
var reasonsOfReleasedNodes = map[string]string{
	"TRYAGAIN the quota of user ":                                         "QUOTA",
	"INDOUBT the reply to this producer sequence is no longer remembered": "REPLY_FORGOTTEN",
	"ERR not before all nodes are upgraded":                               "NOT_UPGRADED",
	"ERR no such key":                                                     "NO_SUCH_KEY",
	"ERR The XGROUP subcommand requires the key to exist":                 "NO_SUCH_STREAM",
	"ERR the reply is too large":                                          "REPLY_TOO_LARGE",
	"ERR internal error":                                                  "INTERNAL",
}

func newReplyError(code, text, reason string) *ReplyError {
	if reason = cmp.Or(reason, code); reason == code {
		for start, known := range reasonsOfReleasedNodes {
			if strings.HasPrefix(text, start) {
				reason = known
			}
		}
	}
	return &ReplyError{Code: code, Text: text, Reason: reason}
}

// statusError reads the status of a call that a node has ended with an error.
func statusError(err error) *ReplyError {
	ended, info := status.Convert(err), &errdetails.ErrorInfo{}
	for _, detail := range ended.Proto().GetDetails() {
		if detail.MessageIs(info) {
			_ = detail.UnmarshalTo(info) // a broken one leaves the code as the reason
		}
	}
	code, _, _ := strings.Cut(ended.Message(), " ")
	return newReplyError(code, ended.Message(), info.Reason)
}

func replyError(failure *pb.Error) *ReplyError {
	err := newReplyError(failure.GetCode(), failure.GetText(), failure.GetReason())
	if delay := failure.GetRetryDelay(); delay != nil {
		err.retryDelay = max(delay.AsDuration(), time.Millisecond)
	}
	return err
}

// failure is the error of a message that has either a redirect or an error.
func failure(message interface {
	GetRedirect() *pb.Redirect
	GetError() *pb.Error
}) error {
	if message.GetRedirect() != nil {
		return redirect{message.GetRedirect().GetMoved()}
	}
	return replyError(message.GetError())
}

// callError translates the end of a gRPC call. It is a ReplyError if the node did not let the call begin.
func callError(address string, err error) error {
	if err == io.EOF {
		return linkError{address, "the node ended the call"}
	}
	refusal := statusError(err)
	text := refusal.Text
	if refusal.refusesLogin() || refusal.is("NOPERM", "LOADING") {
		return refusal
	}
	if status.Code(err) == codes.InvalidArgument {
		if refusal.Code != "ERR" {
			return newReplyError("ERR", text, "")
		}
		return refusal
	}
	if strings.Contains(text, "server preface") {
		text += " (is this the gRPC port, and does it need TLS?)"
	}
	return linkError{address, text}
}

func hasCode(err error, codes ...string) bool {
	reply, ok := errors.AsType[*ReplyError](err)
	return ok && reply.is(codes...)
}

func hasReason(err error, reasons ...string) bool {
	reply, ok := errors.AsType[*ReplyError](err)
	return ok && slices.Contains(reasons, reply.Reason)
}

// isPermanent tells whether trying again is useless.
func isPermanent(err error) bool {
	reply, ok := errors.AsType[*ReplyError](err)
	return ok && !reply.passes() || errors.Is(err, ErrClosed) || errors.Is(err, ErrInvalid)
}

// isMissing tells whether a stream or its group does not exist.
func isMissing(err error) bool {
	return hasReason(err, "NOGROUP", "NO_SUCH_KEY", "NO_SUCH_STREAM")
}
