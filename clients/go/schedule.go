// Sends the recurring jobs of a partitioned queue through JobService, which keeps a name unique among all partitions.

package slotcast

import (
	"context"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"slotcast/internal/pb"
)

// schedulesKey names the lane of such jobs. No stream has this name.
const schedulesKey = ""

// scheduleOf returns nil for a job that does not recur, or that JobService cannot take since a text is not UTF-8.
func (q *Queue[T]) scheduleOf(payload []byte, o *AddOptions) *pb.JobServiceAddRequest {
	if o.Every == (Schedule{}) {
		return nil
	}
	every := &pb.Recurrence{Name: []byte(o.Every.Name), Rule: &pb.Recurrence_Cron{Cron: o.Every.Cron}}
	if o.Every.Cron == "" {
		every.Rule = &pb.Recurrence_Interval{Interval: wholeMilliseconds(o.Every.Interval)}
	}
	job := o.wireFields()
	job.Data, job.When, job.SkipIfWaiting = payload, &pb.NewJob_Every{Every: every}, o.SkipIfWaiting
	request := &pb.JobServiceAddRequest{Queue: q.name, Jobs: []*pb.NewJob{job}, Partitions: ifSet(q.declared()), WasPartitioned: true}
	if checkNames(request) != nil {
		return nil
	}
	return request
}

// wholeMilliseconds rounds as the words of XADD do, and returns nil for 0.
func wholeMilliseconds(duration time.Duration) *durationpb.Duration {
	return wireDuration(ifSet(time.Duration(milliseconds(duration)) * time.Millisecond))
}

// sendSchedule sends the oldest call unless another is under way, so that the last one for a name wins.
func (l *lane) sendSchedule() {
	if l.isCalling {
		return
	}
	a, p := l.appender, l.waiting[0]
	l.takeOut(0, 1)
	l.isCalling = true
	a.inFlight++
	go func() {
		id, err := a.client.addSchedule(p.ctx, p.job.schedule)
		a.mu.Lock()
		defer a.unlock()
		l.isCalling = false
		a.inFlight--
		if err == nil {
			l.progressed(time.Now(), false)
		}
		p.forgetWords(false)
		a.finish(p, id, p.job.queue.noteCheck(err))
		l.pump(time.Now())
	}()
}

// addSchedule repeats its call like a marked write, since adding the same schedule again changes nothing.
func (c *Client) addSchedule(ctx context.Context, request *pb.JobServiceAddRequest) (id string, err error) {
	ctx, cancel := withDefaultTimeout(forAdds(ctx))
	defer cancel()
	err = c.repeat(ctx, command{slot: everySlot, marked: true}, func(n *node, _ time.Time) (bool, error) {
		var response pb.JobServiceAddResponse
		inDoubt, err := n.invoke(ctx, c.cluster.ctx, "Add", request, &response)
		for _, added := range response.Jobs {
			if id = added.Entry; added.Error != nil {
				err = replyError(added.Error)
			}
		}
		return inDoubt || leavesDoubt(err), err
	})
	return id, err
}
