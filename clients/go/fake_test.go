package slotcast

import (
	"context"
	"net"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"slotcast/internal/pb"
)

// fake is a node that does what real ones do seldom: answer INDOUBT, hang, tell old news.
type fake struct {
	endpoint *pb.Endpoint
	hangs    atomic.Bool
	unrouted atomic.Int32 // calls for the topology that end as at a proxy without a route
	consume  func(grpc.ServerStream) error
	jobs     func(grpc.ServerStream) error
	session  func(grpc.ServerStream) error // in place of the answers

	mu      sync.Mutex
	answers []*pb.CallResult // for the next calls. Later ones get 1.
	calls   []*pb.Call
}

var (
	noAnswer  = &pb.CallResult{}
	breakCall = &pb.CallResult{}
)

func replies(count int64) *pb.CallResult {
	return &pb.CallResult{Outcome: &pb.CallResult_Reply{Reply: &pb.Reply{Kind: &pb.Reply_Integer{Integer: count}}}}
}

func fails(code, text string) *pb.CallResult {
	return &pb.CallResult{Outcome: &pb.CallResult_Error{Error: &pb.Error{Code: code, Text: code + " " + text}}}
}

func moved(to *fake, epoch uint64) *pb.CallResult {
	moved := &pb.SlotMoved{ConfigEpoch: epoch, ShardId: 1, Leader: to.endpoint, Range: &pb.SlotRange{Last: 16383}}
	return &pb.CallResult{Outcome: &pb.CallResult_Redirect{Redirect: &pb.Redirect{Moved: moved}}}
}

func newFake(t *testing.T, answers ...*pb.CallResult) *fake {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	port := uint32(listener.Addr().(*net.TCPAddr).Port)
	f := &fake{endpoint: &pb.Endpoint{Host: "127.0.0.1", Port: port}, answers: answers}
	server := grpc.NewServer(grpc.UnknownServiceHandler(f.serve), grpc.MaxRecvMsgSize(commandBytesMax))
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	return f
}

func (f *fake) connect(t *testing.T) *Client { return connect(t, addressOf(f.endpoint), nil) }

func (f *fake) serve(_ any, call grpc.ServerStream) error {
	switch method, _ := grpc.MethodFromServerStream(call); path.Base(method) {
	case "Consume":
		return f.consume(call)
	case "Work", "Get", "Wait", "Remove", "Locate", "Redrive", "ListTenants":
		return f.jobs(call)
	case "GetTopology":
		if f.unrouted.Add(-1) >= 0 {
			return status.Error(codes.Unimplemented, "no route")
		}
		if f.hangs.Swap(false) {
			<-call.Context().Done()
			time.Sleep(100 * time.Millisecond) // the client's deadline passes too
		}
		return call.SendMsg(&pb.GetTopologyResponse{})
	}
	if f.session != nil {
		return f.session(call)
	}
	for {
		var frame pb.SessionRequest
		if err := call.RecvMsg(&frame); err != nil {
			return err
		}
		for _, each := range frame.Calls {
			if answer := f.answer(each); answer == breakCall {
				return nil
			} else if answer != noAnswer {
				call.SendMsg(&pb.SessionResponse{Results: []*pb.CallResult{{Tag: each.Tag, Outcome: answer.Outcome}}})
			}
		}
	}
}

func (f *fake) answer(call *pb.Call) *pb.CallResult {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.calls = append(f.calls, call); len(f.calls) <= len(f.answers) {
		return f.answers[len(f.calls)-1]
	}
	return replies(1)
}

// marks returns the sequence number of each call, or 0.
func (f *fake) marks() (marks []uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, call := range f.calls {
		marks = append(marks, call.Producer.GetSequence())
	}
	return marks
}

func TestAWriteInDoubtIsSentAgainWithItsMark(t *testing.T) {
	f := newFake(t, fails("INDOUBT", ""), breakCall)
	c := f.connect(t)
	do(t, c, "INCR", "a")
	do(t, c, "INCR", "a")
	equal(t, f.marks(), []uint64{1, 1, 1, 2})
}

func TestWhatEndsInDoubt(t *testing.T) {
	for name, each := range map[string]struct {
		command string
		answers []*pb.CallResult
	}{
		"a write that is refused later":    {"SET", []*pb.CallResult{breakCall, fails("NOPERM", "")}},
		"a write whose reply is forgotten": {"SET", []*pb.CallResult{fails("INDOUBT", "the reply to this producer sequence is no longer remembered")}},
		"a write that meets a bug":         {"SET", []*pb.CallResult{fails("ERR", "internal error")}},
		"a write without an answer":        {"SET", []*pb.CallResult{noAnswer}},
		"a message":                        {"PUBLISH", []*pb.CallResult{fails("LOADING", ""), breakCall}},
		"a sharded message":                {"SPUBLISH", []*pb.CallResult{fails("INDOUBT", "")}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFake(t, each.answers...)
			c := f.connect(t)
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			_, err := c.Do(ctx, each.command, "a", "b")
			is(t, err, ErrInDoubt)
			equal(t, len(f.marks()), len(each.answers))
		})
	}
}

func TestARedirectOlderThanWhatIsKnownIsIgnored(t *testing.T) {
	one, two := newFake(t), newFake(t)
	one.answers = []*pb.CallResult{moved(two, 7)}
	two.answers = []*pb.CallResult{replies(1), moved(one, 6)}
	c := one.connect(t)
	do(t, c, "GET", "a")
	do(t, c, "GET", "a")
	equal(t, []int{len(one.marks()), len(two.marks())}, []int{1, 3})
}

func TestWritesWaitForTheOneTooFarBehind(t *testing.T) {
	t.Parallel()
	f := newFake(t, noAnswer)
	c := f.connect(t)
	write := func(ctx context.Context) error {
		_, err := c.Do(ctx, "INCR", "a")
		return err
	}
	giveUp, first := begin(t, write)
	eventually(t, func() bool { return len(f.marks()) == 1 })
	errs := make(chan error)
	for range 2000 {
		go func() { errs <- write(t.Context()) }()
	}
	for range 510 {
		check(t, next(t, errs))
	}
	time.Sleep(100 * time.Millisecond)
	equal(t, slices.Max(f.marks()), 511)
	giveUp()
	is(t, next(t, first), ErrInDoubt)
	for range 2000 - 510 {
		check(t, next(t, errs))
	}
}

func delivers(id, token string, redelivered bool) *pb.ConsumeResponse {
	entry := &pb.ConsumedEntry{Entry: &pb.StreamEntry{Id: id}, Redelivered: redelivered, Lease: durationpb.New(0)}
	batch := &pb.ConsumedEntries{Entries: []*pb.ConsumedEntry{entry}, ResumeToken: []byte(token)}
	return &pb.ConsumeResponse{Entries: []*pb.ConsumedEntries{batch}}
}

// A node delivers an entry twice, answers its ack with INDOUBT and hangs. The next call sends it a third time.
func TestAConsumerOutlivesANodeThatHangs(t *testing.T) {
	t.Parallel()
	f := newFake(t, fails("INDOUBT", ""))
	tokens := make(chan string, 9)
	f.consume = func(call grpc.ServerStream) error {
		var frame pb.ConsumeRequest
		call.RecvMsg(&frame)
		token := string(frame.Add[0].ResumeToken)
		tokens <- token
		call.SendMsg(delivers("1-1", "t1", token != ""))
		if token == "" {
			call.SendMsg(delivers("1-1", "t2", true))
			f.hangs.Store(true)
		} else {
			call.SendMsg(delivers("2-1", "t3", false))
		}
		for call.RecvMsg(&frame) == nil {
		}
		return nil
	}
	c, acked := f.connect(t), make(chan string, 9)
	stop, ended := begin(t, func(ctx context.Context) error {
		return c.Consume(ctx, func(ctx context.Context, d *Delivery) {
			time.Sleep(50 * time.Millisecond) // the second delivery comes meanwhile
			if ok, _ := d.Ack(ctx); ok {
				acked <- d.ID
			}
		}, ConsumeOptions{Stream: "a", Group: "g", Consumer: "c", Concurrency: 8})
	})
	equal(t, []string{next(t, tokens), next(t, tokens)}, []string{"", "t2"})
	equal(t, []string{next(t, acked), next(t, acked)}, []string{"1-1", "2-1"})
	stop()
	check(t, next(t, ended))
	equal(t, len(acked), 0)
}
