package slotcast

import (
	"cmp"
	"context"
	"runtime"
	"sync"

	"slotcast/internal/pb"
)

// A frame is sent when it reaches either. With the largest command it still fits into a message.
const frameCalls, frameBytes = 64, 512 << 10

// session carries the commands of many goroutines to a node, in shared frames.
type session struct {
	ctx   context.Context
	end   context.CancelCauseFunc
	calls chan []*pb.Call // unbuffered, so a command that gives up before its turn is certainly not sent

	mu      sync.Mutex
	tag     uint64
	results map[uint64]chan *pb.CallResult
}

// request is a command with the outcome of its last attempt.
type request struct {
	command
	mark  *pb.Producer
	reply any
	err   error
}

// execute makes one attempt, with all commands in one frame. Unanswered means that the node may have got one of them.
func (n *node) execute(ctx context.Context, requests ...*request) (unanswered bool) {
	n.waiting.Add(1)
	defer n.waiting.Add(-1)
	var s *session
	if requests[0].blocks {
		// Only the end of its session cancels a wait.
		s = newSession(n)
		defer s.end(nil)
	} else {
		s = n.sharedSession()
	}
	calls, arrivals := s.expect(requests)
	defer s.forget(calls)
	results, sent := make([]*pb.CallResult, len(calls)), false
	select {
	case s.calls <- calls:
		sent = true
	case <-s.ctx.Done():
	case <-ctx.Done():
	}
	for range calls {
		if result := s.next(ctx, arrivals); result != nil {
			results[result.Tag-calls[0].Tag] = result
		}
	}
	for i, r := range requests {
		switch result := results[i]; {
		case result.GetReply() != nil:
			r.reply, r.err = decode(result.GetReply()), nil
		case result != nil:
			r.err = failure(result)
		default:
			r.err = cmp.Or(context.Cause(s.ctx), ctx.Err())
			_, refused := r.err.(*ReplyError)
			unanswered = unanswered || sent && !refused
		}
	}
	return unanswered
}

// next returns nil if the session or the context has ended, and no result is left.
func (s *session) next(ctx context.Context, arrivals chan *pb.CallResult) *pb.CallResult {
	select {
	case result := <-arrivals:
		return result
	case <-s.ctx.Done():
	case <-ctx.Done():
	}
	if len(arrivals) == 0 {
		return nil
	}
	return <-arrivals
}

func (n *node) sharedSession() *session {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.shared == nil || n.shared.ctx.Err() != nil {
		n.shared = newSession(n)
	}
	return n.shared
}

func newSession(n *node) *session {
	s := &session{calls: make(chan []*pb.Call), results: map[uint64]chan *pb.CallResult{}}
	s.ctx, s.end = context.WithCancelCause(n.ctx)
	go func() { s.end(s.run(n)) }()
	return s
}

func (s *session) run(n *node) error {
	call, err := n.open(s.ctx, "/slotcast.v1.CommandService/Session")
	if err != nil {
		return err
	}
	go s.write(call)
	for begun := false; ; begun = true {
		var frame pb.SessionResponse
		if err := call.receive(&frame); err != nil {
			if refusal, ok := err.(*ReplyError); ok && begun {
				return linkError{n.address, refusal.Text} // it is too late to mean that nothing ran
			}
			return err
		}
		s.mu.Lock()
		for _, result := range frame.Results {
			if results := s.results[result.Tag]; results != nil {
				delete(s.results, result.Tag)
				results <- result
			}
		}
		s.mu.Unlock()
	}
}

func (s *session) write(call stream) {
	for {
		select {
		case first := <-s.calls:
			runtime.Gosched() // lets other goroutines join the frame
			call.send(&pb.SessionRequest{Calls: s.gather(first)})
		case <-s.ctx.Done():
			return
		}
	}
}

func (s *session) gather(next []*pb.Call) (calls []*pb.Call) {
	for size := 0; ; {
		for _, call := range next {
			calls, size = append(calls, call), size+sizeOf(call.Argv)
		}
		if len(calls) >= frameCalls || size >= frameBytes {
			return calls
		}
		select {
		case next = <-s.calls:
		default:
			return calls
		}
	}
}

// expect gives the commands consecutive tags.
func (s *session) expect(requests []*request) ([]*pb.Call, chan *pb.CallResult) {
	calls, arrivals := make([]*pb.Call, len(requests)), make(chan *pb.CallResult, len(requests))
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, r := range requests {
		s.tag++
		calls[i], s.results[s.tag] = &pb.Call{Tag: s.tag, Argv: r.argv, Producer: r.mark}, arrivals
	}
	return calls, arrivals
}

func (s *session) forget(calls []*pb.Call) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, call := range calls {
		delete(s.results, call.Tag)
	}
}
