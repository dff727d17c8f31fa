package slotcast

import (
	"context"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"log"
	"math/big"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"slotcast/internal/pb"
)

type streamed struct{ text string }

func (s streamed) MarshalJSONTo(encoder *jsontext.Encoder) error {
	return encoder.WriteToken(jsontext.String(s.text))
}

type appended struct{ text string }

func (a appended) AppendText(b []byte) ([]byte, error) { return append(b, a.text...), nil }

func TestWhatJSONWouldChangeIsRefused(t *testing.T) {
	type inner struct{ Text string }
	type private struct{ text string }
	for _, value := range []any{
		"\xff", []*string{new("a\xc3")}, map[string]int{"\xff": 1}, struct{ inner }{inner{"\xff"}},
		private{"a"}, struct{ private }{private{"a"}}, map[string]any{"v": errors.New("a")}, *big.NewInt(7),
	} {
		if text, err := marshal(value); err == nil {
			t.Errorf("%#v became %s", value, text)
		}
	}
	type partial struct {
		*inner
		private
		Skipped error `json:"-"`
	}
	for _, value := range []any{
		"\uFFFD", `\ufffd`, []byte{0xff}, nil, time.Now(), big.NewInt(7), []big.Int{*big.NewInt(7)}, json.RawMessage("{}"),
		partial{nil, private{"\xff"}, errors.New("a")}, struct{ inner }{inner{"a"}}, streamed{"a"}, appended{"a"},
	} {
		_, err := marshal([]any{value, struct{}{}})
		check(t, err)
	}
}

func TestNoJobOvertakesOneOfItsOrder(t *testing.T) {
	f := newFake(t, fails("INDOUBT", ""))
	job := NewJob[int]{Options: AddOptions{Order: "a"}}
	_, err := NewQueue[int](f.connect(t), "q", nil).AddMany(t.Context(), []NewJob[int]{job, job})
	check(t, err)
	equal(t, f.marks(), []uint64{1, 1, 2})
}

func TestNamesNeedNotBeUTF8(t *testing.T) {
	t.Parallel()
	c, name := live(t, nil)
	q := NewQueue[int](c, name+"\xff", nil)
	add(t, q, 1, &AddOptions{ID: "\xfe"})
	job := <-collect(t, q, nil)
	equal(t, job.Queue+job.ID, name+"\xff\xfe")
}

func TestAClusterThatIsTooOldForAJobIsNamed(t *testing.T) {
	f := newFake(t, fails("ERR", "not before all nodes are upgraded"), fails("ERR", "any words"), fails("ERR", "any words"))
	q := NewQueue[int](f.connect(t), "q", nil)
	for _, options := range []AddOptions{{ID: "a"}, {ID: "b"}, {}} {
		_, err := q.Add(t.Context(), 1, &options)
		equal(t, hasCode(err, "ERR"), true)
		equal(t, strings.Contains(err.Error(), "cluster version 14"), options.ID != "")
	}
	equal(t, len(f.marks()), 3)
}

func TestAWaitOutlastsAProxyWithoutARoute(t *testing.T) {
	t.Parallel()
	f, backAt := newFake(t), time.Now().Add(defaultTimeout+time.Second)
	f.jobs = func(call grpc.ServerStream) error {
		if time.Now().Before(backAt) {
			return status.Error(codes.Unimplemented, "")
		}
		return call.SendMsg(&pb.JobServiceWaitResponse{Job: &pb.Job{State: pb.JobState_JOB_STATE_DONE}})
	}
	q := NewQueue[int](f.connect(t), "q", nil)
	is(t, second(q.Remove(t.Context(), "a")), ErrInDoubt)
	check(t, q.Wait(t.Context(), "a", nil))
}

func TestARemovalInDoubtIsNotRepeated(t *testing.T) {
	f, calls := newFake(t), make(chan bool, 99)
	f.jobs = func(call grpc.ServerStream) error {
		if calls <- true; len(calls) < 3 {
			return status.Error(codes.Unavailable, "")
		}
		return call.SendMsg(&pb.JobServiceGetResponse{})
	}
	q := NewQueue[int](f.connect(t), "q", nil)
	_, err := q.Remove(t.Context(), "a")
	is(t, err, ErrInDoubt)
	_, err = q.Get(t.Context(), "a")
	is(t, err, ErrJobUnknown)
	equal(t, len(calls), 3)
}

type lines chan string

func (l lines) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

func TestAWorkerLogsAndLeavesASilentNodeWithItsOutcomes(t *testing.T) {
	logged := make(lines, 99)
	defer log.SetOutput(log.Writer())
	log.SetOutput(logged)
	f, firsts := newFake(t), make(chan *pb.JobServiceWorkRequest, 9)
	f.jobs = func(call grpc.ServerStream) error {
		var first, later pb.JobServiceWorkRequest
		call.RecvMsg(&first)
		if firsts <- &first; first.Open.Resumes {
			call.SendMsg(&pb.JobServiceWorkResponse{Confirmed: first.Open.Held})
		} else {
			job := &pb.LeasedJob{Token: "t", Queue: "q", Id: "ann", Data: []byte("1")}
			call.SendMsg(&pb.JobServiceWorkResponse{Ready: true, Warnings: []string{"OOM"}})
			call.SendMsg(&pb.JobServiceWorkResponse{Jobs: []*pb.LeasedJob{job}})
			call.RecvMsg(&later)
			call.SendMsg(&pb.JobServiceWorkResponse{Ping: durationpb.New(time.Millisecond)})
		}
		for call.RecvMsg(&later) == nil && !later.Drain {
		}
		return nil
	}
	stop, ended := work(t, NewQueue[int](f.connect(t), "q", nil), nil, func(context.Context, Job[int]) error {
		panic("boom")
	})
	one, two := next(t, firsts), next(t, firsts)
	equal(t, one.Open.Settings.String(), "")
	equal(t, two.Open.Worker, one.Open.Worker)
	equal(t, two.Open.Held, []string{"t"})
	equal(t, len(two.Outcomes), 1)
	equal(t, two.Outcomes[0].GetFailed(), "panic: boom")
	stop()
	check(t, next(t, ended))
	text := next(t, logged) + next(t, logged)
	for _, part := range []string{"OOM", "job=ann", "panic: boom", "jobs_test.go"} {
		equal(t, strings.Contains(text, part), true)
	}
}

func TestAHandlerLearnsWhyItIsCancelled(t *testing.T) {
	t.Parallel()
	c, name := live(t, nil)
	q, causes := NewQueue[int](c, name, nil), make(chan error, 9)
	add(t, q, 1, &AddOptions{Timeout: 50 * time.Millisecond})
	add(t, q, 2, &AddOptions{ID: "removed"})
	work(t, q, &WorkOptions{MaxDeliveries: 1, ShutdownTimeout: 1}, func(ctx context.Context, job Job[int]) error {
		q.Remove(t.Context(), job.ID)
		<-ctx.Done()
		causes <- context.Cause(ctx)
		return nil
	})
	equal(t, []error{next(t, causes), next(t, causes)}, []error{ErrJobTimeout, ErrJobRemoved})
}

func TestAFrameHasTheStartAndTheProgressOfItsOutcomes(t *testing.T) {
	began := time.Now().Add(-time.Hour)
	w := &worker{progress: map[string][]byte{}, wakeSend: newSignal()}
	for i := range 3 * workFrameBytes / progressBytesMax {
		token := fmt.Sprint(i)
		a := &attempt{leased: &pb.LeasedJob{Token: token}, outcome: plainDone, timing: &timing{began, began.Add(time.Second)}}
		w.progress[token], w.starts, w.ended = make([]byte, progressBytesMax), append(w.starts, a), append(w.ended, a)
	}
	elapsed, reported := map[string]time.Duration{}, map[string]bool{}
	for len(w.ended) > 0 {
		frame := w.nextFrame()
		for _, each := range frame.Started {
			elapsed[each.Token] = each.Elapsed.AsDuration()
		}
		for _, each := range frame.Progress {
			reported[each.Token] = true
		}
		for _, each := range frame.Outcomes {
			equal(t, []any{elapsed[each.Token], reported[each.Token]}, []any{time.Second, true})
		}
	}
}

func TestAnErrorHasTheReasonOfItsNode(t *testing.T) {
	forgotten, fresh := fails("INDOUBT", "other words"), fails("ERR", "new")
	forgotten.GetError().Reason, fresh.GetError().Reason = "REPLY_FORGOTTEN", "NEW"
	c := newFake(t, forgotten, fresh, fails("ERR", "no such key"), fails("ERR", "other")).connect(t)
	_, err := c.Do(t.Context(), "INCR", "n")
	is(t, err, ErrInDoubt)
	for _, reason := range []string{"NEW", "NO_SUCH_KEY", "ERR"} {
		_, err := c.Do(t.Context(), "INCR", "n")
		equal(t, hasReason(err, reason), true)
	}
}

func TestACancelInDoubtIsSettledByXDELIfItCanBe(t *testing.T) {
	f := newFake(t, replies(1), replies(0))
	f.jobs = func(grpc.ServerStream) error { return status.Error(codes.Unavailable, "") }
	q := NewQueue[int](f.connect(t), "q", nil)
	cancelled, err := q.Cancel(t.Context(), "later:1-0")
	equal(t, []any{cancelled, err}, []any{true, nil})
	is(t, second(q.Cancel(t.Context(), "later:1-0")), ErrInDoubt)
}
