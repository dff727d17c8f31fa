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
	// It also forgets replies that are too long together, so the batches of a window weigh at most this much.
	windowWeight = 4096
	// A weight of 1 stands for so many bytes of a reply.
	weightBytes = 64
	// Producers that are kept for blocking writes.
	sparesMax = 1024
)

// producer numbers writes, so that a shard recognizes one that is sent again.
type producer struct {
	id   string
	room chan struct{} // has an element for each number from oldest to last

	mu           sync.Mutex
	oldest, last uint64
	ended        [window]bool
	weights      [window]uint16
	weight       int // of the numbers from oldest to last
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
	return p.next(0), nil
}

// tryBegin returns nil if the window has no room for a batch. An empty window takes any batch.
func (p *producer) tryBegin(weight int) *pb.Producer {
	p.mu.Lock()
	defer p.mu.Unlock()
	if weight = min(weight, windowWeight); p.weight+weight > windowWeight {
		return nil
	}
	select {
	case p.room <- struct{}{}:
		return p.next(weight)
	default:
		return nil
	}
}

// next needs p.mu.
func (p *producer) next(weight int) *pb.Producer {
	p.last++
	p.weights[p.last%window] = uint16(weight)
	p.weight += weight
	return &pb.Producer{ProducerId: p.id, Epoch: 1, Sequence: p.last}
}

func (p *producer) end(mark *pb.Producer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.ended[mark.Sequence%window] = true; p.ended[p.oldest%window]; p.oldest++ {
		p.ended[p.oldest%window] = false
		p.weight -= int(p.weights[p.oldest%window])
		<-p.room
	}
}

// producers keep writes apart that would hold each other up. A write keeps its producer if its slot moves.
type producers struct {
	mu       sync.Mutex
	commands map[sharing]*producer
	batches  map[uint32][]*producer // by shard
	spares   chan *producer
}

type sharing struct {
	shard uint32 // one without a leader must not stall the others
	small bool   // large replies must not push small ones out of the shard's memory
}

func newProducers() *producers {
	spares := make(chan *producer, sparesMax)
	return &producers{commands: map[sharing]*producer{}, batches: map[uint32][]*producer{}, spares: spares}
}

func (p *producers) shared(s sharing) *producer {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.commands[s] == nil {
		p.commands[s] = newProducer()
	}
	return p.commands[s]
}

// beginLane numbers the first batch of a lane. Lanes share producers, since a shard remembers only so many. A new one
// is made if all windows are full, so that a lane only ever waits for its own batches.
func (p *producers) beginLane(shard uint32, weight int) (*producer, *pb.Producer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, each := range p.batches[shard] {
		if mark := each.tryBegin(weight); mark != nil {
			return each, mark
		}
	}
	fresh := newProducer()
	p.batches[shard] = append(p.batches[shard], fresh)
	return fresh, fresh.tryBegin(weight)
}

// borrow is for a blocking write, which may stay unanswered for any time.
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
