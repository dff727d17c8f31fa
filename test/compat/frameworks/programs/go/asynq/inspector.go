// What dashboards and operators ask and do.

package main

import (
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hibiken/asynq"
)

const (
	bulkTasks   = 20_000
	bulkClients = 20
)

func inspector(s *scope) {
	var ids []string
	for n := range 5 {
		ids = append(ids, must(s.enqueue("job", strconv.Itoa(n))).ID)
		must(s.enqueue("later", "", asynq.ProcessIn(time.Hour)))
	}
	equal(slices.Contains(must(s.inspector.Queues()), s.queue), true)
	page := must(s.inspector.ListPendingTasks(s.queue, asynq.PageSize(2), asynq.Page(2)))
	equal([]string{page[0].ID, page[1].ID}, ids[2:4])
	// Its script calls MEMORY USAGE.
	equal(must(s.inspector.GetQueueInfo(s.queue)).MemoryUsage > 0, true)
	check(s.inspector.DeleteTask(s.queue, ids[0]))
	check(s.inspector.ArchiveTask(s.queue, ids[1]))
	equal(must(s.inspector.ArchiveAllScheduledTasks(s.queue)), 5)
	s.reaches(counts{pending: 3, archived: 6})
	check(s.inspector.PauseQueue(s.queue))
	equal(must(s.inspector.GetQueueInfo(s.queue)).Paused, true)
	equal(must(s.inspector.RunAllArchivedTasks(s.queue)), 6)
	check(s.inspector.UnpauseQueue(s.queue))
	s.serve(asynq.Config{}, succeed)
	s.reaches(counts{completed: 9})
	days := must(s.inspector.History(s.queue, 2))
	equal(days[0].Processed+days[1].Processed, 9)
	until(true, func() any {
		servesQueue := func(server *asynq.ServerInfo) bool { return server.Queues[s.queue] > 0 }
		return slices.ContainsFunc(must(s.inspector.Servers()), servesQueue)
	})
	if os.Getenv("FLOW_MODE") == "cluster" {
		// CLUSTER SLOTS names the leader, and only those followers that lead no other shard.
		equal(len(must(s.inspector.ClusterNodes(s.queue))) > 0, true)
	}
	equal(must(s.inspector.DeleteAllCompletedTasks(s.queue)), 9)
	check(s.inspector.DeleteQueue(s.queue, false))
	equal(slices.Contains(must(s.inspector.Queues()), s.queue), false)
}

// bulk moves a whole queue with each call. asynq does so in one script, which must not meet the bound on work.
func bulk(s *scope) {
	var clients sync.WaitGroup
	for range bulkClients {
		clients.Go(func() {
			for range bulkTasks / bulkClients {
				// The count below finds a failure.
				_, _ = s.enqueue("later", "", asynq.ProcessIn(time.Hour))
			}
		})
	}
	clients.Wait()
	equal(must(s.inspector.RunAllScheduledTasks(s.queue)), bulkTasks)
	s.reaches(counts{pending: bulkTasks})
	equal(must(s.inspector.DeleteAllPendingTasks(s.queue)), bulkTasks)
	s.reaches(counts{})
}
