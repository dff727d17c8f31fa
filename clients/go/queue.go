package slotcast

import (
	"context"
	"math"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"slotcast/internal/pb"
)

var errNoGroup = invalid("the name of a group is empty")

// Queue holds jobs whose data is a T, stored as JSON.
type Queue[T any] struct {
	client  *Client
	name    string
	options QueueOptions[T]
	err     error        // what is wrong with the arguments of NewQueue
	checked *atomic.Bool // the queue was found to have the Partitions of the options
}

// QueueOptions are those of [NewQueue].
type QueueOptions[T any] struct {
	// Validate checks data. Add refuses what it rejects, and a worker makes that a dead letter.
	Validate func(T) error
	// RememberIDs is how long the ID of a job makes a duplicate after its first Add, and how long a finished job's state
	// is kept. The default is one day, which for a delayed job counts from when it is due.
	RememberIDs time.Duration
	// Partitions spreads the queue over the shards. Its first call creates it with so many, or fails. Others then need
	// only the name.
	Partitions int
	// OutboxTable is where [Queue.AddInTransaction] inserts, as NAME or SCHEMA.NAME. The default is slotcast_outbox.
	OutboxTable string
}

// NewQueue sends nothing. If an argument is wrong, the queue's methods say so. The options may be nil.
func NewQueue[T any](client *Client, name string, options *QueueOptions[T]) *Queue[T] {
	q := &Queue[T]{client: client, name: name, options: orZero(options), checked: new(atomic.Bool)}
	switch {
	case client == nil:
		q.err = invalid("the client of the queue is nil")
	case name == "":
		q.err = invalid("the name of the queue is empty")
	case strings.Contains(name, "}") && hashTag(name) == "":
		q.err = invalid("the name of the queue, %q, has a } but no hash tag", name)
	case q.options.RememberIDs < 0:
		q.err = invalid("RememberIDs is negative")
	case q.options.Partitions < 0 || int64(q.options.Partitions) > math.MaxUint32:
		q.err = invalid("a queue cannot have %d Partitions", q.options.Partitions)
	}
	return q
}

// Seek lets a group go on with the kept jobs that have arrived since a time. A missing group is created.
func (q *Queue[T]) Seek(ctx context.Context, group string, since time.Time) error {
	if group == "" {
		return errNoGroup
	}
	if since.Unix() < 0 {
		since = time.Unix(0, 0)
	}
	request := &pb.JobServiceSeekRequest{Queue: q.name, Group: group, Time: timestamppb.New(since)}
	return q.call(ctx, "Seek", request, &pb.JobServiceSeekResponse{})
}

// Delete deletes the queue with all its jobs. It returns false if there was none. Repeat it after an error.
func (q *Queue[T]) Delete(ctx context.Context) (bool, error) {
	var response pb.JobServiceDeleteResponse
	err := q.ask(ctx, "Delete", &pb.JobServiceDeleteRequest{Queue: q.name, Partitions: ifSet(q.declared())}, &response)
	if err == nil {
		q.client.directory.forget(q.name)
	}
	return response.Deleted, err
}

// DeleteGroup deletes a group other than "workers". It returns false if there was none.
func (q *Queue[T]) DeleteGroup(ctx context.Context, name string) (bool, error) {
	if name == "" {
		return false, errNoGroup
	}
	var response pb.JobServiceDeleteResponse
	request := &pb.JobServiceDeleteRequest{Queue: q.name, Group: &name, Partitions: ifSet(q.declared())}
	err := q.call(ctx, "Delete", request, &response)
	return response.Deleted, err
}

func (q *Queue[T]) validate(data T) error {
	if q.options.Validate == nil {
		return nil
	}
	if err := q.options.Validate(data); err != nil {
		return dataError{err}
	}
	return nil
}
