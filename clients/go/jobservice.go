package slotcast

import (
	"cmp"
	"context"
	"io"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"
)

const jobService = "/slotcast.v1.JobService/"

var onceOnly = []string{"Retry", "Remove", "Redrive", "RetryMatching", "RemoveMatching"}

// call is ask, once the queue has the partitions of its options.
func (q *Queue[T]) call(ctx context.Context, method string, request, response proto.Message) error {
	if q.declared() != 0 && checkNames(request) == nil {
		if err := q.declare(ctx); err != nil {
			return err
		}
	}
	return q.ask(ctx, method, request, response)
}

// ask makes a unary call of JobService, through failovers.
func (q *Queue[T]) ask(ctx context.Context, method string, request, response proto.Message) error {
	if err := cmp.Or(q.err, checkNames(request), ctx.Err()); err != nil {
		return err
	}
	ctx, cancel := withDefaultTimeout(ctx)
	defer cancel()
	// By the time of a repetition the job may have died again, or a new one may have its ID.
	cmd := command{slot: q.slot(), repeatable: !slices.Contains(onceOnly, method)}
	return q.client.repeat(ctx, cmd, func(n *node, _ time.Time) (bool, error) {
		return n.invoke(ctx, q.client.lifeOf(ctx), method, request, response)
	})
}

// checkNames finds what gRPC would report like a broken connection.
func checkNames(request proto.Message) error {
	if encoded, err := proto.Marshal(request); err != nil || len(encoded) > argumentBytesMax {
		return invalid("the name of a queue, group, tenant or job is not UTF-8, or is too long")
	}
	return nil
}

// invoke uses a stream, which tells a call that has never begun from one that has broken.
func (n *node) invoke(ctx, life context.Context, method string, request, response proto.Message) (inDoubt bool, err error) {
	defer func() {
		if _, broken := err.(linkError); broken {
			err = cmp.Or(context.Cause(life), ctx.Err(), err)
		}
	}()
	n.waiting.Add(1)
	defer n.waiting.Add(-1)
	calling, hangUp := untilEither(n.ctx, ctx)
	defer hangUp()
	defer context.AfterFunc(life, hangUp)()
	call, err := n.open(calling, jobService+method)
	if err != nil {
		return false, err
	}
	call.send(request)
	_ = call.CloseSend()
	switch err := call.receiveOfJobs(response).(type) {
	case nil:
		_ = call.RecvMsg(&emptypb.Empty{}) // hanging up before the status would reset the stream
		return false, nil
	case *ReplyError:
		return leavesDoubt(err), err
	default:
		return true, err
	}
}

// receiveOfJobs is receive for JobService, whose calls end with the errors of their commands.
func (s stream) receiveOfJobs(frame any) error {
	err := s.RecvMsg(frame)
	switch code := status.Code(err); {
	case err == nil || err == io.EOF:
	case len(s.Trailer().Get("slotcast-code")) > 0:
		reply := statusError(err)
		if code == codes.Unavailable || code == codes.ResourceExhausted {
			reply.retryDelay = 100 * time.Millisecond
		}
		return reply
	}
	return s.received(err)
}
