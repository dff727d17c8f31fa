package slotcast

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	"slotcast/internal/pb"
)

// serveAt starts a fake that the test can stop.
func serveAt(t *testing.T, host string, port uint32) (*fake, func()) {
	listener, err := net.Listen("tcp", fmt.Sprintf("%s:%d", host, port))
	check(t, err)
	f := &fake{endpoint: &pb.Endpoint{Host: host, Port: uint32(listener.Addr().(*net.TCPAddr).Port)}}
	server := grpc.NewServer(grpc.UnknownServiceHandler(f.serve))
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	return f, func() { server.Stop(); listener.Close() }
}

func TestAnUnreachableLeaderIsNamedWithTheSetting(t *testing.T) {
	gone, stop := serveAt(t, "127.0.0.1", 0)
	stop()
	answers := make([]*pb.CallResult, 1000)
	for i := range answers {
		answers[i] = moved(gone, 1)
	}
	c := newFake(t, answers...).connect(t)
	var logged bytes.Buffer
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged)
	c.cluster.warnAt.Store(addressOf(gone.endpoint), time.Now())
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	_, err := c.Do(ctx, "INCR", "a")
	is(t, err, context.DeadlineExceeded)
	for _, text := range []string{err.Error(), logged.String()} {
		equal(t, strings.Contains(text, addressOf(gone.endpoint)), true)
		equal(t, strings.Count(text, "node.grpc.advertise "), 1)
	}
}

func TestANameIsResolvedAgainAtEachDial(t *testing.T) {
	before, stop := serveAt(t, "127.0.0.1", 0)
	var current atomic.Pointer[fake]
	current.Store(before)
	c := &Client{cluster: newCluster([]string{"node.test:7101"}, Options{}), producers: newProducers(), serving: t.Context()}
	defer c.cluster.close(ErrClosed)
	// gRPC would pass an IP address if it had resolved the name itself, and kept the result.
	c.cluster.dial = append(c.cluster.dial, grpc.WithContextDialer(func(_ context.Context, name string) (net.Conn, error) {
		if name != "node.test:7101" {
			return nil, fmt.Errorf("%s was dialled", name)
		}
		return net.Dial("tcp", addressOf(current.Load().endpoint))
	}))
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	check(t, c.cluster.discover(ctx))
	do(t, c, "GET", "a")
	stop()
	after := newFake(t)
	current.Store(after)
	do(t, c, "GET", "a")
	equal(t, len(after.marks()), 1)
}

func TestACallLeavesADialThatHangs(t *testing.T) {
	t.Parallel()
	mute, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	defer mute.Close()
	n, err := newFake(t).connect(t).cluster.node(mute.Addr().String())
	check(t, err)
	_, inDoubt, err := n.execute(t.Context(), t.Context(), command{argv: [][]byte{[]byte("INCR"), []byte("a")}}, nil, time.Time{})
	equal(t, inDoubt, false)
	equal(t, err.Error(), linkError{n.address, "there is no connection yet"}.Error())
	// The dial ends although no call waits for it, or it would be in the way when the node is back.
	select {
	case <-n.ctx.Done():
	case <-time.After(patience):
		t.Fatal("the dial goes on")
	}
}
