package slotcast

import (
	"context"
	"maps"
	"regexp"
	"slices"

	"slotcast/internal/pb"
)

// Entry is an entry of a stream.
type Entry struct {
	ID     string
	Fields []string // names and values in turn
}

func entryOf(id string, fields []*pb.Field) Entry {
	entry := Entry{ID: id}
	for _, field := range fields {
		entry.Fields = append(entry.Fields, string(field.Name), string(field.Value))
	}
	return entry
}

// Get returns the value of the first field with a name.
func (e Entry) Get(name string) (value string, ok bool) {
	for i := 0; i+1 < len(e.Fields); i += 2 {
		if e.Fields[i] == name {
			return e.Fields[i+1], true
		}
	}
	return "", false
}

var entryIDPattern = regexp.MustCompile(`^\d+-\d+$`)

func checkEntryID(id string) error {
	if !entryIDPattern.MatchString(id) {
		return invalid("%q is not the ID of an entry", id)
	}
	return nil
}

// Append adds an entry to a stream exactly once, and returns its ID. The fields are names and values in turn, of the
// types that [Client.Do] takes. Concurrent appends to one stream share a command.
func (c *Client) Append(ctx context.Context, stream string, fields ...any) (_ string, err error) {
	wave, err := c.writes.begin(1)
	if err != nil {
		return "", err
	}
	defer func() { wave.end(1, err) }()
	p := c.borrowPending(ctx)
	if err := c.prepareEntry(p, stream, fields); err != nil {
		return "", err
	}
	return c.await(stream, p)
}

// AppendAsync starts a [Client.Append], and returns without its outcome. The entries that one goroutine starts for one
// stream are stored in that order. The context must last until the outcome is known. The fields are copied.
//
// It blocks while the client has 16,384 unfinished asynchronous calls, or 32 MiB of them.
func (c *Client) AppendAsync(ctx context.Context, stream string, fields ...any) *PendingAppend {
	p := &PendingAppend{pending{ctx: ctx}}
	wave, err := c.writes.begin(1)
	defer func() { wave.end(1, err) }() // the propagator may panic
	if err == nil {
		err = c.prepareEntry(&p.call, stream, fields)
	}
	c.start(stream, &p.call, wave, err)
	wave = nil
	return p
}

// PendingAppend is a call of [Client.AppendAsync]. Any number of goroutines may wait for it.
type PendingAppend struct{ call pending }

// Wait returns what [Client.Append] would have returned.
func (p *PendingAppend) Wait() (string, error) { return p.call.wait() }

// Done is closed once Wait no longer blocks.
func (p *PendingAppend) Done() <-chan struct{} { return p.call.ending() }

var plainHead = [][]byte{[]byte("*")}

func (c *Client) prepareEntry(p *pending, stream string, fields []any) (err error) {
	if stream == "" {
		return invalid("the name of the stream is empty")
	}
	if len(fields) == 0 || len(fields)%2 != 0 {
		return invalid("an entry needs pairs of a name and a value, not %d arguments", len(fields))
	}
	p.scratch = scratches.Get().(*scratch)
	words, err := p.scratch.encode(fields)
	if trace := c.traceFields(p.ctx, fields); err == nil && trace != nil {
		var more [][]byte
		more, err = encode(trace)
		words = slices.Concat(words, more)
	}
	if err != nil {
		return err
	}
	return p.setWords(stream, plainHead, words)
}

// Propagator moves a trace context into the fields of an entry, and out of them. One of OpenTelemetry fits if the
// fields are converted to a propagation.MapCarrier.
type Propagator interface {
	Inject(ctx context.Context, fields map[string]string)
	Extract(ctx context.Context, fields map[string]string) context.Context
}

// traceFields leaves out the names that the entry has already.
func (c *Client) traceFields(ctx context.Context, own []any) (fields []any) {
	if c.propagator == nil {
		return nil
	}
	carrier := map[string]string{}
	c.propagator.Inject(ctx, carrier)
	for i := 0; i < len(own); i += 2 {
		delete(carrier, as[string](own[i]))
	}
	for _, name := range slices.Sorted(maps.Keys(carrier)) {
		fields = append(fields, name, carrier[name])
	}
	return fields
}

func (c *Client) withTrace(ctx context.Context, fields []*pb.Field) context.Context {
	if c.propagator == nil {
		return ctx
	}
	carrier := map[string]string{}
	for _, field := range slices.Backward(fields) {
		carrier[string(field.Name)] = string(field.Value)
	}
	return c.propagator.Extract(ctx, carrier)
}
