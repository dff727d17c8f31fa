package slotcast

import (
	"cmp"
	"context"
	"encoding/base64"
	"math"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"slotcast/internal/pb"
)

const (
	probeInterval = time.Second
	probeTimeout  = 2 * time.Second
	// A dial of a machine or a pod that is gone gets no answer at all, so a call waits for it only this long.
	dialPatience = time.Second
)

// node is one connection. After a failure it is replaced, which also avoids gRPC's long waits between dials.
type node struct {
	address string
	conn    *grpc.ClientConn
	ctx     context.Context // of all its calls
	giveUp  context.CancelCauseFunc
	waiting atomic.Int64 // commands and streams that expect something
	heard   atomic.Bool  // since the last check
	isLate  atomic.Bool  // a call has stopped waiting for the dial
	reached func()       // tells the cluster that the address works
	version *clusterVersion

	mu     sync.Mutex
	shared *session
}

// watch gives the node up if it hangs. It asks the node instead of timing calls out, because a call is also silent
// while it blocks or carries a large message.
func (n *node) watch(learn func(*pb.Topology)) {
	for sleep(n.ctx, probeInterval) {
		if isLate := n.isLate.Swap(false); n.heard.Swap(false) || n.waiting.Load() == 0 && !isLate {
			continue
		}
		ctx, cancel := context.WithTimeout(n.ctx, probeTimeout)
		topology, err := n.topology(ctx)
		cancel()
		if err == nil {
			learn(topology)
		} else if status.Code(err) == codes.DeadlineExceeded && !n.heard.Load() {
			n.giveUp(linkError{n.address, "the node does not answer"})
		}
	}
}

func (n *node) topology(ctx context.Context) (*pb.Topology, error) {
	var response pb.GetTopologyResponse
	err := n.conn.Invoke(ctx, "/slotcast.v1.ClusterService/GetTopology", &pb.GetTopologyRequest{}, &response)
	return response.Topology, err
}

// stream is a call with frames in both directions.
type stream struct {
	grpc.ClientStream
	node *node
}

// open starts a call. The context must derive from n.ctx. A dial that hangs goes on without the call, since the link
// may only be slow.
func (n *node) open(ctx context.Context, method string) (stream, error) {
	calling := ctx
	if n.conn.GetState() != connectivity.Ready {
		var leave context.CancelFunc
		calling, leave = context.WithCancel(ctx)
		defer time.AfterFunc(dialPatience, leave).Stop()
	}
	call, err := n.conn.NewStream(calling, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method)
	switch {
	case ctx.Err() != nil:
	case calling.Err() != nil:
		n.isLate.Store(true)
		return stream{}, linkError{n.address, "there is no connection yet"}
	case err != nil:
		n.giveUp(callError(n.address, err))
	}
	return stream{call, n}, n.explain(err)
}

// send ignores errors, since they end the call and receive reports them.
func (s stream) send(frame any) { _ = s.SendMsg(frame) }

func (s stream) receive(frame any) error { return s.received(s.RecvMsg(frame)) }

func (s stream) received(err error) error {
	if err == nil {
		s.node.heard.Store(true)
		s.node.reached()
	}
	return s.node.explain(err)
}

func (n *node) explain(err error) error {
	if err == nil {
		return nil
	}
	return cmp.Or(context.Cause(n.ctx), callError(n.address, err))
}

func dialOptions(options Options) []grpc.DialOption {
	transport := insecure.NewCredentials()
	if options.TLS != nil {
		transport = credentials.NewTLS(options.TLS)
	}
	metadata := headers{}
	if options.User != "" || options.Password != "" {
		login := cmp.Or(options.User, "default") + ":" + options.Password
		metadata["authorization"] = "Basic " + base64.StdEncoding.EncodeToString([]byte(login))
	}
	if options.Database != 0 {
		metadata["slotcast-database"] = strconv.Itoa(options.Database)
	}
	return []grpc.DialOption{
		grpc.WithTransportCredentials(transport),
		withOwnCodec,
		grpc.WithPerRPCCredentials(metadata),
		// A frame of batches then takes one system call. An idle connection holds no buffer.
		grpc.WithWriteBufferSize(batchBytes),
		// Nodes limit their replies. A lower limit here would break a call each time that a large entry is delivered.
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)),
	}
}

// headers go with every call.
type headers map[string]string

func (h headers) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return h, nil
}

func (headers) RequireTransportSecurity() bool { return false }

// sleep returns false if the context ends first.
func sleep(ctx context.Context, duration time.Duration) bool {
	select {
	case <-time.After(duration):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
