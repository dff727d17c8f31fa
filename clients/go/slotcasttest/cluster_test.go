package slotcasttest_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"slotcast"
	"slotcast/slotcasttest"
)

// The tests run the program of this checkout.
const program = "../../../bin/slotcast"

func isDeleted(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}

func TestAJobSurvivesTheDeathOfItsLeader(t *testing.T) {
	var cluster *slotcasttest.Cluster
	var client *slotcast.Client
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	t.Run("in a test", func(t *testing.T) {
		cluster = slotcasttest.StartCluster(t, &slotcasttest.ClusterOptions{Program: program, Timeout: time.Minute})
		equal(t, []any{len(cluster.Nodes), len(cluster.Seeds), isDeleted(cluster.DataDir)}, []any{3, 3, false})
		client = cluster.Connect(t, nil)
		queue := slotcast.NewQueue[int](client, "numbers", nil)
		_, err := queue.Add(ctx, 21, &slotcast.AddOptions{ID: "a", KeepResult: true})
		check(t, err)

		pids := map[string]string{}
		pidOf := func(node slotcasttest.Node) string {
			text, _ := os.ReadFile(filepath.Join(cluster.DataDir, node.Name, "node.pid"))
			return string(text)
		}
		for _, node := range cluster.Nodes {
			pids[node.Name] = pidOf(node)
		}
		killed := cluster.KillLeader(t, "numbers")
		equal(t, slices.Contains(cluster.Nodes, killed), true)

		double := func(_ context.Context, job slotcast.Job[int]) (int, error) { return 2 * job.Data, nil }
		go queue.Work(ctx, slotcast.Returning(double), nil)
		var result int
		check(t, queue.Wait(ctx, "a", &result))
		equal(t, result, 42)
		for ; pidOf(killed) == pids[killed.Name]; time.Sleep(10 * time.Millisecond) {
			check(t, ctx.Err())
		}
	})
	if t.Failed() {
		return
	}
	_, err := client.Do(ctx, "PING")
	equal(t, []bool{errors.Is(err, slotcast.ErrClosed), isDeleted(cluster.DataDir)}, []bool{true, true})
}

func TestOneNodeTakesOptionsAndStops(t *testing.T) {
	cluster, err := slotcasttest.Start(&slotcasttest.ClusterOptions{
		Program: program, Nodes: 1, Slots: new(true), Password: "p@ss /,:%ü", Timeout: time.Minute,
	})
	check(t, err)
	defer cluster.Stop()
	node := cluster.Nodes[0]
	equal(t, []any{len(cluster.Nodes), node.Name, cluster.Seeds}, []any{1, "n1", []string{node.GRPCAddress}})
	equal(t, strings.HasSuffix(cluster.RedisURL, "@"+net.JoinHostPort(node.Host, strconv.Itoa(node.Port))), true)
	equal(t, []bool{strings.HasPrefix(node.HTTPURL, "http://127.0.0.1:"), isDeleted(node.LogFile)}, []bool{true, false})

	client := cluster.Connect(t, nil)
	info, err := client.Do(t.Context(), "INFO", "cluster")
	check(t, err)
	equal(t, strings.Contains(fmt.Sprint(info), "cluster_enabled:1"), true)
	fails(t, func(t testing.TB) { cluster.Connect(t, &slotcast.Options{Password: "wrong"}) }, "WRONGPASS")

	check(t, cluster.Stop())
	check(t, cluster.Stop())
	_, err = client.Do(t.Context(), "PING")
	equal(t, []bool{errors.Is(err, slotcast.ErrClosed), isDeleted(cluster.DataDir)}, []bool{true, true})
	fails(t, func(t testing.TB) { cluster.Connect(t, nil) }, "the cluster is stopped")
	fails(t, func(t testing.TB) { cluster.KillLeader(t, "key") }, "the cluster is stopped")
}

func TestTheProgramNamesAWrongOption(t *testing.T) {
	for part, options := range map[string]slotcasttest.ClusterOptions{
		"1 or 3":          {Nodes: 2},
		"option password": {Env: map[string]string{"SLOTCAST_NODE_SECURITY_PASSWORD": "secret"}},
	} {
		options.Program = program
		fails(t, func(t testing.TB) { slotcasttest.StartCluster(t, &options) }, "did not start", part)
	}
}
