package slotcast

import (
	"context"
	"crypto/rand"
	"sync"

	"slotcast/internal/pb"
)

const (
	// A shard forgets the reply to a write if too many later ones overtake it.
	window = 511
	// Producers that are kept for blocking writes and batches.
	sparesMax = 1024
)

// producer numbers writes, so that a shard recognizes one that is sent again.
type producer struct {
	id   string
	room chan struct{} // has an element for each number from oldest to last

	mu           sync.Mutex
	oldest, last uint64
	ended        [window]bool
}

func newProducer() *producer {
	return &producer{id: "go-" + rand.Text(), room: make(chan struct{}, window), oldest: 1}
}

// begin waits until the oldest unanswered write is near enough.
func (p *producer) begin(ctx context.Context) (*pb.Producer, error) {
	select {
	case p.room <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.last++
	return &pb.Producer{ProducerId: p.id, Epoch: 1, Sequence: p.last}, nil
}

func (p *producer) end(mark *pb.Producer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.ended[mark.Sequence%window] = true; p.ended[p.oldest%window]; p.oldest++ {
		p.ended[p.oldest%window] = false
		<-p.room
	}
}

// producers keep writes apart that would hold each other up. A write keeps its producer if its slot moves.
type producers struct {
	mu     sync.Mutex
	lanes  map[lane]*producer
	spares chan *producer
}

type lane struct {
	shard uint32 // one without a leader must not stall the others
	small bool   // large replies must not push small ones out of the shard's memory
}

func newProducers() *producers {
	return &producers{lanes: map[lane]*producer{}, spares: make(chan *producer, sparesMax)}
}

func (p *producers) shared(l lane) *producer {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lanes[l] == nil {
		p.lanes[l] = newProducer()
	}
	return p.lanes[l]
}

// borrow is for a batch, or a blocking write, which may stay unanswered for any time.
func (p *producers) borrow() *producer {
	select {
	case spare := <-p.spares:
		return spare
	default:
		return newProducer()
	}
}

func (p *producers) giveBack(spare *producer) {
	select {
	case p.spares <- spare:
	default:
	}
}
