package slotcast

import (
	"cmp"
	"container/list"
	"context"
	"maps"
	"runtime"
	"slices"
	"sync"
	"time"

	"slotcast/internal/pb"
)

// A frame is sent when it reaches either. With the largest command it still fits into a message.
const frameCalls, frameBytes = 64, 512 << 10

// session carries the commands of many goroutines to a node, in shared frames and in the order of their submission.
type session struct {
	node *node
	ctx  context.Context
	end  context.CancelCauseFunc
	wake signal

	mu     sync.Mutex
	tag    uint64
	unsent list.List            // of *exchange
	open   map[uint64]*exchange // by tag; nil once the session has ended
}

// exchange is one attempt of a command.
type exchange struct {
	call pb.Call
	// ended is called once, without locks, unless the exchange was withdrawn. It must not block.
	ended func(*exchange)
	// doubtSince is that of the command's earlier attempts.
	doubtSince time.Time

	session *session
	place   *list.Element // in unsent
	isSent  bool
	frame   *[]byte        // from frameBuffers, if it is the first call of its frame
	result  *pb.CallResult // nil if the session has ended first
	version uint32         // the cluster version that came with the result
}

// execute makes one attempt, which ends with either context.
func (n *node) execute(
	ctx, life context.Context, cmd command, mark *pb.Producer, doubtSince time.Time,
) (reply any, inDoubt bool, _ error) {
	var s *session
	if cmd.blocks {
		// Only the end of its session cancels a wait.
		s = newSession(n)
		defer s.end(nil)
	} else {
		s = n.sharedSession()
	}
	ended := make(chan struct{})
	e := &exchange{call: pb.Call{Argv: cmd.argv, Producer: mark}, ended: func(*exchange) { close(ended) }}
	e.doubtSince = doubtSince
	s.submit(e)
	select {
	case <-ended:
		return e.outcome()
	case <-ctx.Done():
	case <-life.Done():
	}
	if e.withdraw() {
		return nil, e.isSent, cmp.Or(ctx.Err(), ErrClosed)
	}
	<-ended
	return e.outcome()
}

// outcome is for an exchange that has ended.
func (e *exchange) outcome() (reply any, inDoubt bool, err error) {
	switch {
	case e.result.GetReply() != nil:
		return decode(e.result.GetReply()), false, nil
	case e.result != nil:
		err = failure(e.result)
		return nil, leavesDoubt(err), err
	}
	err = context.Cause(e.session.ctx)
	_, refused := err.(*ReplyError)
	return nil, e.isSent && !refused, err
}

// withdraw returns false if the exchange has ended. Either way isSent no longer changes.
func (e *exchange) withdraw() bool {
	e.session.mu.Lock()
	defer e.session.mu.Unlock()
	return e.session.remove(e.call.Tag) != nil
}

// recall withdraws an exchange only if that keeps it from being sent.
func (e *exchange) recall() bool {
	e.session.mu.Lock()
	defer e.session.mu.Unlock()
	if !e.isSent {
		e.session.remove(e.call.Tag)
	}
	return !e.isSent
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
	s := &session{node: n, wake: newSignal(), open: map[uint64]*exchange{}}
	s.ctx, s.end = context.WithCancelCause(n.ctx)
	go func() {
		s.end(s.run())
		for _, e := range s.removeAll() {
			e.ended(e)
		}
	}()
	return s
}

// submit never blocks.
func (s *session) submit(e *exchange) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tag++
	if e.session, e.call.Tag = s, s.tag; s.open == nil {
		go e.ended(e) // the caller may hold a lock that it needs
		return
	}
	s.open[s.tag], e.place = e, s.unsent.PushBack(e)
	s.node.waiting.Add(1)
	s.wake.raise()
}

// remove needs s.mu. It returns nil if the exchange is not open.
func (s *session) remove(tag uint64) *exchange {
	e := s.open[tag]
	if e != nil {
		delete(s.open, tag)
		s.unsent.Remove(e.place)
		s.node.waiting.Add(-1)
	}
	return e
}

// removeAll returns the open exchanges, oldest first.
func (s *session) removeAll() []*exchange {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := slices.SortedFunc(maps.Values(s.open), func(a, b *exchange) int { return cmp.Compare(a.call.Tag, b.call.Tag) })
	for _, e := range all {
		s.remove(e.call.Tag)
	}
	s.open = nil
	return all
}

func (s *session) run() error {
	call, err := s.node.open(s.ctx, "/slotcast.v1.CommandService/Session")
	if err != nil {
		return err
	}
	go s.write(call)
	for begun := false; ; begun = true {
		var frame pb.SessionResponse
		if err := call.receive(&frame); err != nil {
			if refusal, ok := err.(*ReplyError); ok && begun {
				return linkError{s.node.address, refusal.Text} // it is too late to mean that nothing ran
			}
			return err
		}
		s.node.version.learn(frame.ClusterVersion)
		for _, result := range frame.Results {
			s.mu.Lock()
			e := s.remove(result.Tag)
			s.mu.Unlock()
			if e != nil {
				// A result proves that gRPC has sent the whole frame. The buffer of a large command is not worth keeping.
				if e.frame != nil && cap(*e.frame) <= 2*frameBytes {
					frameBuffers.Put(e.frame)
				}
				e.result, e.version = result, frame.ClusterVersion
				e.ended(e)
			}
		}
	}
}

func (s *session) write(call stream) {
	for {
		select {
		case <-s.wake:
			runtime.Gosched() // lets other goroutines join the frame
			if calls, buffer := s.gather(); calls != nil {
				call.send(bufferedFrame{&pb.SessionRequest{Calls: calls}, buffer})
			}
		case <-s.ctx.Done():
			return
		}
	}
}

// gather takes the calls of the next frame.
func (s *session) gather() (calls []*pb.Call, buffer *[]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for size := 0; s.unsent.Len() > 0; {
		if len(calls) >= frameCalls || size >= frameBytes {
			s.wake.raise()
			break
		}
		e := s.unsent.Remove(s.unsent.Front()).(*exchange)
		if mayBeForgotten(e.doubtSince) {
			s.end(linkError{s.node.address, "a repeated write has waited too long to be sent"})
			break
		}
		if e.isSent = true; calls == nil {
			buffer = frameBuffers.Get().(*[]byte)
			e.frame = buffer
		}
		calls, size = append(calls, &e.call), size+sizeOf(e.call.Argv)
	}
	return calls, buffer
}
