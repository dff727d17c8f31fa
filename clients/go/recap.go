// Answers the calls of a handler from the cells that its earlier runs have passed (docs/reference/job-service.md).

package slotcast

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"time"

	"google.golang.org/protobuf/proto"

	"slotcast/internal/pb"
)

const (
	// No call of a handler has this number.
	pageCall = 0
	// Requests wait so long for the next recorded call, which a changed handler may never make.
	recapHoldTime = 50 * time.Millisecond
	// Other goroutines get so long to begin the calls that were open beside a recorded one.
	recapGatherTime = time.Millisecond
)

// recap needs the worker's lock.
type recap struct {
	cells      map[string]*pb.RecappedCell // those that are not used yet; nil until the first page has come
	newest     string
	wanted     map[string]bool // the cells whose answers have been asked for
	failed     map[string]bool // the failed children that were answered here, whose errors are stored already
	used       []string        // the names that the node has not been told
	isUnderWay bool            // the last call was answered from here, and further recorded ones are likely to follow

	held      []*cellRequest // the open requests that the recap may answer, or that wait for its end
	holdTimer *time.Timer
}

func kindOf(wire *pb.CellRequest) string {
	switch children := wire.GetChildren(); {
	case wire.GetStep() && !wire.Failed:
		return "step"
	case wire.GetSleep() != nil:
		return "sleep"
	case wire.GetSignal() != nil:
		return "signal"
	case children != nil:
		var digest uint32
		for _, job := range children.Jobs {
			digest = crc32.Update(digest, crc32.IEEETable, []byte(strconv.Itoa(len(job.Data))))
			digest = crc32.Update(digest, crc32.IEEETable, job.Data)
		}
		return fmt.Sprintf("children %d %d %s", len(children.Jobs), digest, children.Queue)
	}
	return ""
}

func (c *recap) takePage(cells []*pb.RecappedCell) {
	if c.cells == nil {
		c.cells, c.isUnderWay = make(map[string]*pb.RecappedCell, len(cells)), len(cells) > 0
		for _, cell := range cells {
			c.cells[cell.Name], c.newest = cell, cell.Name
		}
		return
	}
	for _, cell := range cells {
		if listed := c.cells[cell.Name]; listed != nil {
			listed.Answer = cell.Answer
		}
	}
}

// hasNewError tells whether the node must store an error before any further call ends.
func (c *recap) hasNewError(r *cellRequest) bool {
	return slices.ContainsFunc(r.wire.Caught, func(each *pb.CaughtError) bool { return !c.failed[each.Name] })
}

// next returns the cell for a request if it is its turn, and one without an answer only until its page is asked for.
func (c *recap) next(r *cellRequest) *pb.RecappedCell {
	cell := c.cells[r.wire.Name]
	if cell == nil || c.cells[cell.After] != nil || cell.Answer == nil && c.wanted[cell.Name] || cell.Kind != kindOf(r.wire) {
		return nil
	}
	return cell
}

func (c *recap) use(cell *pb.RecappedCell) {
	delete(c.cells, cell.Name)
	c.used, c.isUnderWay = append(c.used, cell.Name), cell.Name != c.newest
	if cell.Answer.GetChildren().GetFailure() != "" {
		c.failed[cell.Name] = true
	}
}

func (c *recap) takeUsed() (used []string) {
	used, c.used = c.used, nil
	return used
}

func (c *recap) stopHolding() {
	if c.holdTimer != nil {
		c.holdTimer.Stop()
		c.holdTimer = nil
	}
}

// advanceRecap answers the held requests that it can, and sends the others once no recorded call is likely to follow.
func (j *journal) advanceRecap() {
	c := j.recap
	for len(c.held) > 0 && j.open[pageCall] == nil {
		// Only the node can order the calls that it knows.
		if len(c.held) < len(j.open) || slices.ContainsFunc(c.held, c.hasNewError) {
			j.releaseHeld()
			return
		}
		if c.cells == nil {
			j.askForPage("")
			return
		}
		i := slices.IndexFunc(c.held, func(r *cellRequest) bool { return c.next(r) != nil })
		if i < 0 {
			j.holdOrRelease()
			return
		}
		r, cell := c.held[i], c.cells[c.held[i].wire.Name]
		c.stopHolding()
		if cell.Answer == nil {
			j.askForPage(cell.Name)
		} else if left := recapGatherTime - time.Since(r.askedAt); cell.Beside && left > 0 {
			j.afterLocked(left, j.advanceRecap)
			return
		} else {
			c.use(cell)
			j.answer(r, cell.Answer)
		}
	}
}

func (j *journal) afterLocked(delay time.Duration, run func()) *time.Timer {
	return time.AfterFunc(delay, func() {
		j.attempt.worker.mu.Lock()
		defer j.attempt.worker.mu.Unlock()
		run()
	})
}

func (j *journal) holdOrRelease() {
	c := j.recap
	if !c.isUnderWay && !slices.ContainsFunc(c.held, func(r *cellRequest) bool { return c.cells[r.wire.Name] != nil }) {
		j.releaseHeld()
	} else if c.holdTimer == nil {
		var timer *time.Timer
		timer = j.afterLocked(recapHoldTime, func() {
			if c.holdTimer == timer {
				j.releaseHeld()
			}
		})
		c.holdTimer = timer
	}
}

func (j *journal) askForPage(name string) {
	wire := &pb.CellRequest{Call: pageCall, Name: name, Kind: &pb.CellRequest_Recap{Recap: true}}
	r := &cellRequest{call: &cellCall{journal: j}, wire: wire, askedAt: time.Now(), ended: make(chan struct{})}
	j.recap.wanted[name], j.open[pageCall] = true, r
	j.sendWithUsed(r)
}

func (j *journal) releaseHeld() {
	c := j.recap
	c.stopHolding()
	for _, r := range c.held {
		delete(c.cells, r.wire.Name)
		j.sendWithUsed(r)
	}
	c.held, c.isUnderWay = nil, false
}

func (j *journal) sendWithUsed(r *cellRequest) {
	r.wire.Recapped = j.recap.takeUsed()
	r.size += proto.Size(&pb.CellRequest{Recapped: r.wire.Recapped})
	j.send(r)
}

// recapped returns the names for the outcome of an attempt.
func (a *attempt) recapped() []string {
	j := a.usedJournal()
	if j == nil || j.recap == nil {
		return nil
	}
	a.worker.mu.Lock()
	defer a.worker.mu.Unlock()
	return j.recap.takeUsed()
}
