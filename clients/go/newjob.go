package slotcast

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"
	"sync/atomic"
	"time"

	"slotcast/internal/pb"
)

// rememberDefault is the value of XADD JOB that asks for one day from when the job is due.
const rememberDefault = 86_400_001

// rememberWord shortens a user's time that happens to be the mark of the default by a millisecond.
func rememberWord(given time.Duration) int64 {
	switch ms := milliseconds(given); {
	case given == 0:
		return rememberDefault
	case ms == rememberDefault:
		return ms - 1
	default:
		return ms
	}
}

// addition is what a job has beyond an entry.
type addition struct {
	queue     locator
	order     string
	tenant    *tenantJob // nil for a job without a tenant
	isDelayed bool
	isTracked bool                     // it has the option JOB, whose replies are longer
	isRecent  bool                     // it has an option that release 0.3 lacks
	failed    *atomic.Bool             // a job of the same AddMany has failed; nil for other calls
	schedule  *pb.JobServiceAddRequest // adds a recurring job if its queue has partitions

	turn    uint32 // its partition, modulo their number
	hasTurn bool
	bounce  error // why its key has not taken it, until a node has named the queue's keys
	bounces int

	effect int64 // from the reply
}

// tenantJob has the names by which the job of a tenant is found.
type tenantJob struct{ name, id string }

// The effects of an add, other than a new job.
const effectDuplicate, effectReplaced = 1, 2

func (a *addition) outcome(entryID string, err error) Added {
	added := Added{EntryID: entryID, Duplicate: a.effect == effectDuplicate, Replaced: a.effect == effectReplaced, Err: err}
	if a.tenant != nil {
		added.Tenant, added.ID = a.tenant.name, a.tenant.id
	}
	return added
}

// prepare checks a job, and encodes it into a call.
func (q *Queue[T]) prepare(p *pending, data T, o AddOptions) error {
	arrival, err := o.arrival()
	if err := cmp.Or(err, o.checkFields(), checkTenant(o.Tenant)); err != nil {
		return err
	}
	payload, err := q.payloadOf(data)
	if err != nil {
		return err
	}
	args := make([]any, 0, 16)
	if o.ID != "" {
		args = append(args, "JOB", rememberWord(q.options.RememberIDs))
	}
	if args = append(args, arrival...); o.SkipIfWaiting {
		args = append(args, "SKIP")
	}
	if o.Tenant != "" {
		args = append(args, "TENANTS") // the name is a field, so the jobs of all tenants share batches
	}
	headWords := len(args) + 1
	args = o.appendFields(append(args, "*", "data", payload))
	// Each start has another trace, and other fields would replace the schedule. With middleware, addFields adds it.
	if o.Every == (Schedule{}) && !q.wrapsAdds() {
		args = append(args, q.client.traceFields(p.ctx, args[headWords:])...)
	}
	words, err := encode(args)
	if err != nil {
		return err
	}
	if name, version := o.newest(); version > 0 {
		if err := q.needVersion(forAdds(p.ctx), version, "the option "+name); err != nil {
			return err
		}
	}
	p.job = &addition{queue: q, order: o.Order, isDelayed: arrival != nil, isTracked: o.ID != ""}
	if o.Replace {
		p.job.order = cmp.Or(o.Order, o.ID) // as the broker has it
	}
	if o.Tenant != "" {
		p.job.tenant = &tenantJob{o.Tenant, o.ID}
	}
	p.job.isRecent, p.job.schedule = o.ID != "" || o.SkipIfWaiting, q.scheduleOf(payload, &o)
	if key := cmp.Or(o.Tenant, o.Order, o.ID, o.Every.Name); key != "" {
		p.job.turn, p.job.hasTurn = crc32.ChecksumIEEE([]byte(key)), true
	}
	return p.setWords(q.name, slices.Clip(words[:headWords]), words[headWords:])
}

func (q *Queue[T]) payloadOf(data T) ([]byte, error) {
	if err := q.validate(data); err != nil {
		return nil, invalid("the data is not valid: %w", err)
	}
	payload, err := marshal(data)
	if err != nil {
		return nil, invalid("JSON cannot hold the data: %w", err)
	}
	return payload, nil
}

// checkOwnID is for calls that make up a missing ID, which no other job could ever have.
func (o AddOptions) checkOwnID() error {
	return (&AddOptions{ID: o.ID, Unique: o.Unique, Replace: o.Replace}).checkFields()
}

// explain names the cluster version if that may be why a job is refused. A node of release 0.3 takes an option that it
// does not know for a wrong ID, and tells its version as little as one of 0.4 does.
func (a *addition) explain(refusal *ReplyError, version uint32) error {
	switch {
	case refusal.Reason == "NOT_UPGRADED":
		return fmt.Errorf("slotcast: adding jobs needs cluster version 14 (release 0.4): %w", refusal)
	case refusal.Reason == "ERR" && version == 0 && a.isRecent:
		return fmt.Errorf("%w (the cluster may be too old: adding jobs needs cluster version 14, of release 0.4)", refusal)
	}
	return refusal
}
