package slotcast

import (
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
	calls chan *pb.Call // unbuffered, so a command that gives up before its turn is certainly not sent

	mu      sync.Mutex
	tag     uint64
	results map[uint64]chan *pb.CallResult
}

// execute makes one attempt. Unanswered means that the node may have got the command.
func (n *node) execute(ctx context.Context, cmd command, mark *pb.Producer) (_ *pb.Reply, unanswered bool, _ error) {
	n.waiting.Add(1)
	defer n.waiting.Add(-1)
	var s *session
	if cmd.blocks {
		// Only the end of its session cancels a wait.
		s = newSession(n)
		defer s.end(nil)
	} else {
		s = n.sharedSession()
	}
	tag, results := s.expect()
	defer s.forget(tag)
	select {
	case s.calls <- &pb.Call{Tag: tag, Argv: cmd.argv, Producer: mark}:
	case <-s.ctx.Done():
		return nil, false, context.Cause(s.ctx)
	case <-ctx.Done():
		return nil, false, ctx.Err()
	}
	var result *pb.CallResult
	select {
	case result = <-results:
	case <-s.ctx.Done():
	case <-ctx.Done():
	}
	if result == nil && len(results) > 0 {
		result = <-results
	}
	switch {
	case result.GetReply() != nil:
		return result.GetReply(), false, nil
	case result != nil:
		return nil, false, failure(result)
	case s.ctx.Err() != nil:
		_, refused := context.Cause(s.ctx).(*ReplyError)
		return nil, !refused, context.Cause(s.ctx)
	}
	return nil, true, ctx.Err()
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
	s := &session{calls: make(chan *pb.Call), results: map[uint64]chan *pb.CallResult{}}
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

func (s *session) gather(first *pb.Call) []*pb.Call {
	calls := []*pb.Call{first}
	for size := sizeOf(first.Argv); len(calls) < frameCalls && size < frameBytes; {
		select {
		case next := <-s.calls:
			calls, size = append(calls, next), size+sizeOf(next.Argv)
		default:
			return calls
		}
	}
	return calls
}

func (s *session) expect() (uint64, chan *pb.CallResult) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tag++
	s.results[s.tag] = make(chan *pb.CallResult, 1)
	return s.tag, s.results[s.tag]
}

func (s *session) forget(tag uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.results, tag)
}
