package slotcast

import (
	"strings"
	"time"
)

// Queue holds jobs whose data is a T, stored as JSON.
type Queue[T any] struct {
	client  *Client
	name    string
	options QueueOptions[T]
	err     error // what is wrong with the arguments of NewQueue
}

// QueueOptions are those of [NewQueue].
type QueueOptions[T any] struct {
	// Validate checks data. Add refuses what it rejects, and a worker makes that a dead letter.
	Validate func(T) error
	// RememberIDs is how long the ID of a job is remembered after its first Add, and its state after the last change;
	// one day by default.
	RememberIDs time.Duration
}

// NewQueue sends nothing. If an argument is wrong, the queue's methods say so. The options may be nil.
func NewQueue[T any](client *Client, name string, options *QueueOptions[T]) *Queue[T] {
	q := &Queue[T]{client: client, name: name, options: orZero(options)}
	switch {
	case client == nil:
		q.err = invalid("the client of the queue is nil")
	case name == "":
		q.err = invalid("the name of the queue is empty")
	case strings.Contains(name, "}") && hashTag(name) == "":
		q.err = invalid("the name of the queue, %q, has a } but no hash tag", name)
	case q.options.RememberIDs < 0:
		q.err = invalid("RememberIDs is negative")
	}
	return q
}

func (q *Queue[T]) validate(data T) error {
	if q.options.Validate == nil {
		return nil
	}
	return q.options.Validate(data)
}
