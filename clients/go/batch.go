// The command of a batch, and what its reply means for each call.

package slotcast

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"slotcast/internal/pb"
)

// form is decided by the first attempt under a mark, since a repetition must get a reply of the same kind.
type form int

const (
	undecided form = iota
	single         // XADD
	many           // XADDMANY
)

var xadd, xaddMany, afterWord, noMkStream = []byte("XADD"), []byte("XADDMANY"), []byte("AFTER"), []byte("NOMKSTREAM")

var tableWord, ping = []byte("TABLE"), [][]byte{[]byte("PING")}

// A batch gives its buffer back only with a reply, which proves that no session is still encoding it.
var packBuffers = sync.Pool{New: func() any { return new([]byte) }}

// batch is calls with the same head that share a mark. Its calls never change under that mark.
type batch struct {
	retries
	lane      *lane
	calls     []*pending
	weight    int    // in the window of its producer
	isChained bool   // the cluster keeps it behind its predecessor; otherwise it is one plain XADD
	order     string // that it keeps busy in its lane, if any

	producer  *producer
	mark      *pb.Producer
	form      form
	usesTable bool      // is decided with the form
	packed    *[]byte   // the entries of the last attempt, from packBuffers
	attempt   *exchange // nil between attempts
	isAsking  bool      // the attempt only finds out the cluster version
	attempts  int
	retryAt   time.Time
}

// newBatch weighs an entry as 1, or as 2 if its reply can be a duplicate's, and a KiB as 1. So a call near the limits
// of a command has its window to itself, and goes as the XADD that was checked. The reply for a tenant's job may
// also have the tenant's name.
func newBatch(l *lane, calls []*pending, size int, isChained bool) *batch {
	weight := len(calls)
	if calls[0].isTracked() || calls[0].hasTenant() {
		weight *= 2
	}
	if calls[0].hasTenant() {
		names := 0
		for _, p := range calls {
			names += len(backlogPrefix) + len(p.job.tenant.name)
		}
		weight += names / weightBytes
	}
	weight = max(weight, (len(l.key)+sizeOf(calls[0].head)+size)>>10)
	b := &batch{lane: l, weight: weight, isChained: isChained}
	b.route, b.marked = route{cluster: l.appender.client.cluster, slot: l.slot}, true
	return b
}

func haveSameHead(a, b *pending) bool { return slices.EqualFunc(a.head, b.head, bytes.Equal) }

// unmark ends the attempts under the batch's mark.
func (b *batch) unmark() {
	if b.attempt != nil {
		b.attempt.withdraw()
	}
	if b.mark != nil {
		b.producer.end(b.mark)
	}
	b.attempt, b.mark = nil, nil
}

// command takes the sequence of the predecessor, or 0.
func (b *batch) command(after uint64) [][]byte {
	if b.form == undecided {
		if b.form = many; len(b.calls) == 1 && after == 0 {
			b.form = single
		}
		b.usesTable = b.calls[0].isTracked() && b.cluster.version.isAtLeast(tableVersion)
	}
	head := b.calls[0].head
	if b.usesTable {
		head = slices.Concat(head[:2], [][]byte{tableWord}, head[2:]) // it follows JOB and the time
	}
	argv := append(make([][]byte, 0, 8+len(head)+len(b.calls[0].fields)), xadd, []byte(b.lane.key))
	if b.form == many {
		argv[0], argv = xaddMany, append(argv, decimal(uint64(len(b.calls))))
	}
	if b.form == many && after != 0 {
		argv = append(argv, afterWord, decimal(after))
	}
	if b.lane.suffix != "" {
		argv = append(argv, noMkStream)
	}
	if argv = append(argv, head...); b.form == single {
		return append(argv, b.calls[0].fields...)
	}
	if fields := b.calls[0].fields; len(b.calls) == 1 { // A lone entry may be too large for one word.
		return append(append(argv, decimal(uint64(len(fields)/2))), fields...)
	}
	b.packed = packBuffers.Get().(*[]byte)
	*b.packed = pack((*b.packed)[:0], b.calls)
	return append(argv, []byte("PACKED"), *b.packed)
}

// pack writes the values of each call, and its names wherever they differ from those of the call before.
func pack(packed []byte, calls []*pending) []byte {
	size := 0
	for _, p := range calls {
		size += p.size + 2*len(p.fields)
	}
	packed = slices.Grow(packed, size)
	var before [][]byte
	for _, p := range calls {
		if !haveSameNames(p.fields, before) {
			packed = appendEverySecond(binary.AppendUvarint(packed, uint64(len(p.fields)/2)), p.fields)
		}
		packed, before = appendEverySecond(append(packed, 0), p.fields[1:]), p.fields
	}
	return packed
}

func haveSameNames(a, b [][]byte) bool {
	same := len(a) == len(b)
	for i := 0; same && i < len(a); i += 2 {
		same = bytes.Equal(a[i], b[i])
	}
	return same
}

func appendEverySecond(packed []byte, words [][]byte) []byte {
	for i := 0; i < len(words); i += 2 {
		packed = append(binary.AppendUvarint(packed, uint64(len(words[i]))), words[i]...)
	}
	return packed
}

func decimal(number uint64) []byte { return strconv.AppendUint(nil, number, 10) }

// settle takes the final reply, which may be a *ReplyError. That of XADDMANY is runs, each a count and the reply for
// the first of so many entries.
func (b *batch) settle(reply any, version uint32) {
	if b.packed != nil && b.attempts == 1 {
		packBuffers.Put(b.packed)
	}
	rest := b.calls
	runs, hasRuns := reply.([]any)
	if _, isError := reply.(*ReplyError); b.form == single || reply == nil || isError {
		b.settleRun(rest, reply, version)
		return
	}
	for ; hasRuns && len(runs) >= 2; runs = runs[2:] {
		count := min(max(as[int64](runs[0]), 0), int64(len(rest)))
		b.settleRun(rest[:count], runs[1], version)
		rest = rest[count:]
	}
	for _, p := range rest {
		if !p.isEnded.Load() {
			b.lane.appender.finish(p, "", fmt.Errorf("%w: the reply to XADDMANY has left the entry out", ErrInDoubt))
		}
	}
}

// settleRun gives consecutive IDs to the calls, or the same refusal.
func (b *batch) settleRun(calls []*pending, reply any, version uint32) {
	l := b.lane
	refusal, _ := reply.(*ReplyError)
	first, effect := as[string](reply), int64(0)
	pair := as[[]any](reply)
	if len(pair) == 2 {
		first, effect = as[string](pair[0]), as[int64](pair[1])
	}
	dash := strings.LastIndexByte(first, '-') + 1
	number, _ := strconv.ParseUint(first[dash:], 10, 64)
	for i, p := range calls {
		id := first
		if i > 0 {
			var buffer [64]byte
			id = string(strconv.AppendUint(append(buffer[:0], first[:dash]...), number+uint64(i), 10))
		}
		var err error
		switch job := p.job; {
		case p.isEnded.Load():
		case job != nil && l.bounce(p, reply):
			continue
		case job != nil && refusal != nil:
			id, err = "", job.explain(refusal, version)
		case refusal != nil:
			id, err = "", refusal
		case job != nil:
			if id += l.suffix; job.isDelayed && pair == nil {
				id = laterPrefix + id
			}
			if job.effect = effect; job.order != "" && b.isChained {
				l.orderedSerial = max(l.orderedSerial, p.serial)
			}
			job.queue.noteCheck(nil)
		}
		if p.forgetWords(b.attempts == 1); !p.isEnded.Load() {
			l.appender.finish(p, id, err)
		}
	}
}
