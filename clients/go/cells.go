// What Get tells of a job's journal.

package slotcast

import (
	"encoding/json"
	"time"

	"slotcast/internal/pb"
)

// Cell is a step, a sleep, a signal or a set of children in the journal of a job.
type Cell struct {
	Name  string
	Kind  string // "step", "sleep", "signal" or "children"
	State string // "waiting" or "done". A signal may also have "timeout", and children "failed".

	Value      json.RawMessage // the result of the step or the value of the signal; nil if it has more than 1 KiB
	ValueBytes int

	StartedAt, DueAt, EndedAt time.Time // DueAt is when the sleep ends, or the wait times out

	Children *ChildrenProgress // nil for the other kinds
}

// ChildrenProgress is how far the children of one call have come.
type ChildrenProgress struct {
	Queue               string
	IDPrefix            string // the ID of each child is this and its index
	Count, Done, Failed int
}

// JobParent is the job that has added a child. It has the tenant of that child.
type JobParent struct{ Queue, ID string }

func cellsOf(job *pb.Job) (cells []Cell) {
	for _, each := range job.Cells {
		cell := Cell{
			Name: each.Name, Kind: each.Kind, State: each.State, Value: each.Value, ValueBytes: int(each.ValueBytes),
			StartedAt: timeOf(each.StartTime), DueAt: timeOf(each.DueTime), EndedAt: timeOf(each.EndTime),
		}
		if c := each.Children; c != nil {
			cell.Children = &ChildrenProgress{c.Queue, c.IdPrefix, int(c.Count), int(c.Done), int(c.Failed)}
		}
		cells = append(cells, cell)
	}
	return cells
}

func parentOf(job *pb.Job) *JobParent {
	if job.Parent == nil {
		return nil
	}
	return &JobParent{job.Parent.Queue, job.Parent.Id}
}
