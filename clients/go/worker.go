package slotcast

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"slotcast/internal/pb"
)

const stallCheckInterval = 250 * time.Millisecond

// boundHandler is the user's handler. Its data is the pointer that the worker's read has returned.
type boundHandler func(ctx context.Context, a *attempt, data any) error

// worker lives from the start of Work to its end. workcall.go has its calls, and attempt.go its jobs.
type worker struct {
	client    *Client
	options   WorkOptions
	read      func(*attempt) (data any, _ error) // also validates
	handle    boundHandler
	queueName func(label string) string

	taking              context.Context // ends when the shutdown begins
	root                *jobRoot
	wakeSend, wakeDrain signal
	gathering           atomic.Pointer[launch] // the one that the next frame waits for, if any

	// These belong to the goroutine that makes the calls.
	slot     int       // where they go
	warnAt   time.Time // when broken calls are logged next; zero while all is well
	silences int       // recent calls that were left for their silence
	silentAt time.Time
	serial   uint64 // of the last delivery

	mu      sync.Mutex
	open    *pb.WorkOpen
	held    held
	running int // the attempts without an outcome
	// What the present call has still to send.
	starts   []*attempt
	ended    []*attempt
	progress map[string][]byte
	pinged   bool
	asking   []*cellRequest
	late     []*pb.LateBranch
	// The first frame of the present call tells whether its node serves cells.
	hasAnswered, servesCells bool
}

func (w *worker) run(ctx context.Context) (err error) {
	if err := w.client.addConsumer(); err != nil {
		return err
	}
	defer w.client.consumers.Done()
	host, _ := os.Hostname()
	w.open.Worker = fmt.Sprintf("%.200s-%d-%s", strings.ToValidUTF8(host, "?"), os.Getpid(), rand.Text()[:8])
	w.held, w.progress = newHeld(), map[string][]byte{}
	w.wakeSend, w.wakeDrain = newSignal(), newSignal()
	var stopTaking context.CancelFunc
	w.taking, stopTaking = untilEither(ctx, w.client.closing)
	defer stopTaking()
	w.root = newJobRoot(w.taking)

	var calls sync.WaitGroup
	calling, hangUp := context.WithCancel(context.Background())
	defer hangUp()
	calls.Go(func() {
		defer stopTaking()
		call := func(n *node) error {
			err := w.call(calling, n)
			if w.taking.Err() != nil && len(w.attempts()) == 0 && !isPermanent(err) {
				hangUp()
			}
			return err
		}
		if err = w.client.cluster.follow(calling, w.slot, call); err == errRelocated {
			err = w.client.cluster.follow(calling, w.slot, call)
		}
		cause := ErrLeaseLost // nothing renews it any more
		if err != nil {
			cause = &leaseEnd{fmt.Sprint("slotcast: the worker has stopped: ", err)}
		}
		for _, a := range w.attempts() {
			a.ctx.cancel(cause)
		}
	})
	<-w.taking.Done()
	w.wakeSend.raise()
	defer time.AfterFunc(w.drain(), hangUp).Stop()
	calls.Wait()
	if left := len(w.attempts()); left > 0 {
		w.warn("slotcast: no node has confirmed the last jobs of a worker, so they may run again", "jobs", left)
	}
	return err
}

// drain waits until each job has an outcome. It returns how long the node may take to end the call.
func (w *worker) drain() time.Duration {
	var timeout <-chan time.Time
	if w.options.ShutdownTimeout > 0 {
		timeout = time.After(w.options.ShutdownTimeout)
	}
	for {
		w.mu.Lock()
		running, hasBegun := w.running, w.open.Resumes || !w.held.isEmpty()
		w.mu.Unlock()
		if !hasBegun {
			return goodbyeTimeout
		}
		if running == 0 {
			return defaultTimeout
		}
		select {
		case <-w.wakeDrain:
		case <-time.After(stallCheckInterval):
			// A handler waits for its answers without a limit, so the shutdown would never end without a node.
			for _, a := range w.stalled() {
				a.ctx.cancel(ErrLeaseLost)
				a.log(a.ctx, "slotcast: a job is cancelled", ErrLeaseLost)
			}
		case <-timeout:
			for _, a := range w.attempts() {
				if a.ctx.Err() == nil {
					a.ctx.cancel(ErrLeaseLost) // programs may compare the cause with ==
					a.log(a.ctx, "slotcast: a job is cancelled", errShutdownTimeout)
				}
				a.finish(released(0))
			}
		}
	}
}

func (w *worker) attempts() []*attempt {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.held.all()
}

func (w *worker) warn(message string, facts ...any) {
	slog.With("queue", strings.Join(w.open.Queues, ",")).Warn(message, facts...)
}
