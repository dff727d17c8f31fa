package slotcasttest

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"slotcast"
)

const defaultTimeout = 30 * time.Second

// ClusterOptions are those of [StartCluster] and [Start].
type ClusterOptions struct {
	// Nodes is 1 or 3, and 3 by default.
	Nodes int
	// Slots makes it a Redis Cluster to Redis clients, or else a plain Redis. It is true by default for three nodes.
	Slots *bool
	// Password is that of the user "default". There is none by default.
	Password string
	// Env has settings such as SLOTCAST_NODE_LOG_LEVEL. Those of the test's own environment do not apply.
	Env map[string]string
	// Timeout limits the start, and each Connect and KillLeader; 30 s by default.
	Timeout time.Duration
	// Program is the path of the program slotcast. By default it is the variable SLOTCAST_BIN, or else it is looked
	// for in the PATH, and then in node_modules/.bin of the working directory and those above it.
	Program string
}

// Node is one process of a [Cluster].
type Node struct {
	Name        string // such as "n1"
	Host        string // with Port, the address for Redis clients
	Port        int
	GRPCAddress string // host:port
	HTTPURL     string // the console, the JSON API and the metrics, without a slash at the end
	LogFile     string
}

// Cluster is a real cluster on free ports of 127.0.0.1. Parallel tests may share it. It ends and deletes its data when
// the test's process ends, even by SIGKILL.
type Cluster struct {
	Nodes    []Node
	Seeds    []string // the gRPC addresses
	Target   string   // the URL for slotcast.Connect, with the password
	RedisURL string   // the first node, with the password
	DataDir  string   // a temporary folder

	program *program
	timeout time.Duration
	clients sync.Map // its keys are the open clients of Connect
}

// StartCluster starts a cluster, waits until it is ready, and stops it when the test ends. The options may be nil.
func StartCluster(t testing.TB, options *ClusterOptions) *Cluster {
	t.Helper()
	cluster, err := Start(options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := cluster.Stop(); err != nil {
			t.Error(err)
		}
	})
	return cluster
}

// Start is [StartCluster] for TestMain, which has no test. The caller must call [Cluster.Stop].
func Start(options *ClusterOptions) (*Cluster, error) {
	o := cmp.Or(options, &ClusterOptions{})
	c := &Cluster{timeout: cmp.Or(o.Timeout, defaultTimeout)}
	var err error
	if c.program, err = startProgram(o.Program, c.timeout); err != nil {
		return nil, fmt.Errorf("slotcasttest: %w", err)
	}
	ready, err := c.program.ask(startRequest{
		Nodes: o.Nodes, Slots: o.Slots, Password: o.Password, Env: o.Env,
		TimeoutMs: float64(c.timeout) / float64(time.Millisecond),
	})
	if err != nil {
		_ = c.program.stop() // The answer tells more than the exit code.
		return nil, fmt.Errorf("slotcasttest: the cluster did not start: %w", err)
	}
	c.Nodes, c.Seeds, c.RedisURL, c.DataDir = ready.Nodes, ready.Seeds, ready.RedisURL, ready.DataDir
	login := ""
	if o.Password != "" {
		login = url.UserPassword("default", o.Password).String() + "@"
	}
	c.Target = "slotcast://" + login + strings.Join(c.Seeds, ",")
	return c, nil
}

// Connect returns a client that is closed when the test ends or the cluster stops. The options may be nil.
func (c *Cluster) Connect(t testing.TB, options *slotcast.Options) *slotcast.Client {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), c.timeout)
	defer cancel()
	if c.program.isStopped() {
		t.Fatalf("slotcasttest: Connect: %v", errStopped)
	}
	client, err := slotcast.Connect(ctx, c.Target, options)
	if err != nil {
		t.Fatalf("slotcasttest: Connect: %v", err)
	}
	c.clients.Store(client, nil)
	t.Cleanup(func() {
		client.Close()
		c.clients.Delete(client)
	})
	return client
}

// KillLeader waits until all nodes are ready, and kills the leader of the key's shard with SIGKILL. It returns that
// node once the shard has a leader again. The node restarts a second after its death.
func (c *Cluster) KillLeader(t testing.TB, key string) Node {
	t.Helper()
	killed, err := c.program.ask(killRequest{Command: "killLeader", Key: []byte(key)})
	if err != nil {
		t.Fatalf("slotcasttest: KillLeader: %v", err)
	}
	return killed.Node
}

// Stop closes the clients of Connect, ends the nodes, and deletes their data. It may be called more than once.
func (c *Cluster) Stop() error {
	for client := range c.clients.Range {
		client.(*slotcast.Client).Close()
	}
	if err := c.program.stop(); err != nil {
		return fmt.Errorf("slotcasttest: Stop: %w", err)
	}
	return nil
}
