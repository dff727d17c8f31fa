package slotcast

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
)

type linked struct{ causes []error }

func (*linked) Error() string     { return "linked" }
func (e *linked) Unwrap() []error { return e.causes }

type endless []int

func (endless) Error() string   { return "endless" }
func (e endless) Unwrap() error { return e }

type hostile struct{}

func (e hostile) Error() string { panic(e) }
func (hostile) Unwrap() error   { panic("no") }

// framed prints itself as the errors of github.com/pkg/errors do.
type framed struct {
	text, frames string
	cause        error
}

func (e framed) Error() string { return e.text }
func (e framed) Unwrap() error { return e.cause }
func (e framed) Format(out fmt.State, _ rune) {
	if out.Flag('+') && e.cause != nil {
		fmt.Fprintf(out, "%+v\n", e.cause)
	}
	if io.WriteString(out, e.text); out.Flag('+') {
		io.WriteString(out, "\n"+e.frames)
	}
}

func TestAFailureHasItsCausesAndFrames(t *testing.T) {
	inner := framed{"reset in a.go:1", "net.read\n\t/net.go:7", nil}
	err := Unrecoverable(framed{"cannot charge", "main.pay\n\t/pay.go:3", errors.Join(inner, io.EOF)})
	equal(t, FailureOf(err).String(), `slotcast.framed: cannot charge
main.pay
	/pay.go:3
Caused by: *errors.joinError: reset in a.go:1
EOF
Caused by: slotcast.framed: reset in a.go:1
net.read
	/net.go:7
Caused by: *errors.errorString: EOF`)
	equal(t, FailureOf(framed{"outer", "main.pay\n\t/pay.go:3", inner}).Stack, "main.pay\n\t/pay.go:3")

	panicked := FailureOf(catch(func() error { panic(io.EOF) }))
	equal(t, []any{panicked.Type, panicked.Message, len(panicked.Causes)}, []any{"panic", "EOF", 1})
	equal(t, strings.HasPrefix(panicked.Stack, "slotcast.TestAFailureHasItsCausesAndFrames.func"), true)
}

func TestAnyErrorCanBeSent(t *testing.T) {
	cycle, long := &linked{}, error(io.EOF)
	cycle.causes = []error{cycle, nil, &linked{[]error{cycle}}}
	for range 10_000 {
		long = &linked{[]error{long}}
	}
	for _, each := range []struct {
		err       error
		causes    int
		truncated bool
	}{
		{cycle, 1, false}, {long, causesMax, true}, {endless{}, causesMax, true}, {hostile{}, 0, false},
		{(*fs.PathError)(nil), 0, false}, {errors.New("\xff\xed\xa0\x80"), 0, false}, {&PanicError{Value: hostile{}}, 1, false},
		{errors.New(strings.Repeat("\x80", 9000)), 0, true}, {errors.New(strings.Repeat("€", 1<<20)), 0, true},
	} {
		outcome := outcomeOf(each.err)
		encoded, err := proto.Marshal(outcome)
		check(t, err)
		equal(t, []any{len(outcome.Failure.Causes), outcome.Failure.Truncated}, []any{each.causes, each.truncated})
		equal(t, outcome.GetFailed() != "" && len(encoded) < failureBytesMax+1000, true)
	}
	message := FailureOf(errors.New("head" + strings.Repeat("€", 9000) + "tail")).Message
	equal(t, strings.ReplaceAll(message, "€", ""), "head"+cutMark+"tail")
}

func TestADeadJobTellsItsStoryEverywhere(t *testing.T) {
	logged := make(lines, 99)
	defer log.SetOutput(log.Writer())
	log.SetOutput(logged)
	c, name := live(t, nil)
	q, ctx := NewQueue[int](c, name, nil), t.Context()
	thrown := framed{"cannot charge", "main.pay\n\t/pay.go:3", errors.New("connection reset")}
	options := &WorkOptions{MaxDeliveries: 2, Backoff: &Backoff{time.Millisecond, time.Millisecond}}
	work(t, q, options, func(context.Context, Job[int]) error { return thrown })
	err := q.Run(ctx, 1, nil, &AddOptions{ID: "a"})
	is(t, err, ErrJobDead)
	equal(t, err.Error(), "job a: slotcast: the job is dead: cannot charge")
	job, getErr := q.Get(ctx, "a")
	letters, listErr := q.DeadLetters(ctx, nil)
	check(t, errors.Join(getErr, listErr))
	dead, _ := errors.AsType[*DeadJobError](err)
	for _, failure := range []*Failure{dead.Failure, job.Failure, letters[0].Failure()} {
		equal(t, failure, FailureOf(thrown))
	}
	equal(t, [][]Attempt{dead.Attempts, letters[0].Attempts()}, [][]Attempt{job.Attempts, job.Attempts})
	equal(t, len(job.Attempts), 2)
	last := job.Attempts[1]
	equal(t, []any{last.Worker, last.Reason, last.StartedAt.IsZero()}, []any{job.Worker, "cannot charge", false})
	line := next(t, logged)
	for !strings.Contains(line, "a job has failed") {
		line = next(t, logged)
	}
	equal(t, strings.Contains(line, "/pay.go:3") && strings.Contains(line, "connection reset"), true)
}

func TestACancellationSaysWhatHasHappened(t *testing.T) {
	for cause, words := range map[error]string{ErrJobTimeout: "time limit", ErrJobRemoved: "removed", errShutdownTimeout: "close"} {
		is(t, cause, ErrLeaseLost)
		equal(t, strings.Contains(cause.Error(), words) && !strings.Contains(cause.Error(), "lease"), true)
	}
}

func TestCancelLeadsToRemove(t *testing.T) {
	logged := make(lines, 99)
	defer log.SetOutput(log.Writer())
	log.SetOutput(logged)
	q := NewQueue[int](newFake(t).connect(t), "q", nil)
	for range 2 {
		cancelled, err := q.Cancel(t.Context(), "1-0")
		equal(t, []any{cancelled, err}, []any{false, nil})
	}
	_, err := q.Cancel(t.Context(), "welcome")
	is(t, err, ErrInvalid)
	equal(t, strings.Contains(next(t, logged), "use Remove") && strings.Contains(err.Error(), "use Remove"), true)
	equal(t, len(logged), 0)
}

func TestALongChainKeepsItsRoot(t *testing.T) {
	err := errors.New("10")
	for i := 9; i >= 0; i-- {
		err = framed{text: fmt.Sprint(i), cause: err}
	}
	failure := FailureOf(err)
	messages := failure.Message
	for _, cause := range failure.Causes {
		messages += " " + cause.Message
	}
	equal(t, []any{messages, failure.Truncated}, []any{"0 1 2 3 4 7 8 9 10", true})
}

type aggregate []error

func (aggregate) Error() string     { return "aggregate" }
func (a aggregate) Errors() []error { return a }

type multi struct{ aggregate }

func (m multi) Unwrap() error          { return m.aggregate[0] }
func (m multi) WrappedErrors() []error { return m.aggregate }
func (m multi) ErrorOrNil() error      { return m }

func TestAJoinMeansWhatAllItsErrorsMean(t *testing.T) {
	soon, late, final := RetryLater(time.Second), RetryLater(time.Minute), Unrecoverable(io.EOF)
	// This stands for the type of another copy of the package.
	type unrecoverable struct{ error }
	for i, each := range []struct {
		err  error
		want string
	}{
		{fmt.Errorf("busy: %w", soon), "1s"}, {fmt.Errorf("%w: %w", io.EOF, soon), "1s"}, {RetryLater(0), "0s"},
		{errors.Join(soon, fmt.Errorf("busy: %w", errors.Join(late))), "1m0s"}, {aggregate{soon, late}, "1m0s"},
		{errors.Join(late, final), "rejected"}, {Unrecoverable(errors.Join(soon, io.EOF)), "rejected"},
		{fmt.Errorf("%w: %w", final, io.EOF), "rejected"}, {unrecoverable{io.EOF}, "rejected"},
		{errors.Join(soon, io.EOF), "failed"}, {errors.Join(final, io.EOF), "failed"}, {aggregate{}, "failed"},
		{multi{aggregate{soon, io.EOF}}, "failed"}, {errors.Join(soon, fmt.Errorf("%w: %w", io.EOF, io.EOF)), "failed"},
	} {
		outcome, got := outcomeOf(each.err), "failed"
		if outcome.GetReleased() != nil {
			got = outcome.GetReleased().AsDuration().String()
		} else if outcome.GetRejected() != "" {
			got = "rejected"
		}
		equal(t, []any{i, got, IsUnrecoverable(each.err)}, []any{i, each.want, got == "rejected"})
		equal(t, IsRetryLater(each.err), outcome.GetReleased() != nil)
	}
}

type secretive struct{ Token string }

func (*secretive) Error() string { return "status 503" }

func TestAFailureHasNoFieldsOfItsError(t *testing.T) {
	equal(t, FailureOf(&secretive{"secret"}).String(), "*slotcast.secretive: status 503")
}
