// What Slotcast knows of the commands on streams. commands/command-info.ts explains the format.

export const STREAM_INFO = {
  stream: `
xack -4 5.0.0 write fast, key 1 RW UPDATE
  Returns the number of messages that were successfully acknowledged by the consumer group member of a stream.
  O(1) for each message ID processed.
xackdel -6 8.2.0 write fast, key 1 RW UPDATE DELETE
  Acknowledges and deletes one or multiple messages for a stream consumer group.
  O(1) for each message ID processed.
xadd -5 5.0.0 write denyoom fast, key 1 RW UPDATE, tips nondeterministic_output
  Appends a new message to a stream. Creates the key if it does not exist.
  O(1) when adding a new entry, O(N) when trimming where N being the number of entries evicted.
xaddmany -6 1.0.0 write denyoom fast noscript no_multi, key 1 RW UPDATE, tips nondeterministic_output
  Appends a batch of entries with the same options to a stream. Creates the key if it does not exist.
  O(N) with N the entries added and evicted.
xautoclaim -6 6.2.0 write fast, key 1 RW DELETE, tips nondeterministic_output, traits addsObjects revealsData
  Changes, or acquires, ownership of messages in a consumer group, as if the messages were delivered to as consumer group member.
  O(1) if COUNT is small.
xcfgset -2 8.6.0 write fast, key 1 RW UPDATE, traits doesTasks givesSettings
  Sets the IDMP configuration parameters, the retention and the dead-letter stream of a stream.
xclaim -6 5.0.0 write fast, key 1 RW UPDATE, tips nondeterministic_output, traits doesTasks addsObjects revealsData
  Changes, or acquires, ownership of a message in a consumer group, as if the message was delivered a consumer group member.
  O(N log(P)) with N the IDs given and P the pending entries of the group.
xdel -3 5.0.0 write fast, key 1 RW DELETE
  Returns the number of messages after removing them from a stream.
  O(1) for each single item to delete in the stream, regardless of the stream size.
xdelex -5 8.2.0 write fast, key 1 RW DELETE
  Deletes one or multiple entries from the stream.
  O(1) for each single item to delete in the stream, regardless of the stream size.
xgroup -2 5.0.0
  A container for consumer groups commands.
  Depends on subcommand.
xgroup|cfgset -5 1.0.0 write, key 2 RW UPDATE, traits doesTasks givesSettings addsObjects
  Sets how a consumer group delivers its entries: lease, retries, dead letters, order and limits.
xgroup|create -5 5.0.0 write denyoom, key 2 RW INSERT, traits doesTasks addsObjects
  Creates a consumer group.
xgroup|createconsumer 5 6.2.0 write denyoom, key 2 RW INSERT, traits addsObjects
  Creates a consumer in a consumer group.
xgroup|delconsumer 5 5.0.0 write, key 2 RW DELETE, traits doesTasks addsObjects
  Deletes a consumer from a consumer group.
  O(N) where N is the number of entries that are pending for the consumer.
xgroup|destroy 4 5.0.0 write, key 2 RW DELETE, traits doesTasks addsObjects
  Destroys a consumer group.
  O(N) where N is the number of entries in the group's pending entries list (PEL).
xgroup|help 2 5.0.0 loading stale
  Returns helpful text about the different subcommands.
xgroup|redrive -4 1.0.0 write, key 2 RW UPDATE, traits addsObjects
  Redelivers dead letters to the consumer group that failed them.
  O(N) where N is the number of dead letters that it looks at, at most 10000.
xgroup|setid -5 5.0.0 write, key 2 RW UPDATE, traits doesTasks addsObjects
  Sets the last-delivered ID of a consumer group.
xidmprecord 5 8.6.2 write denyoom fast, key 1 RW UPDATE
  An internal command for setting IDMP metadata on an existing stream message.
xinfo -2 5.0.0
  A container for stream introspection commands.
  Depends on subcommand.
xinfo|consumers 4 5.0.0 readonly, key 2 RO ACCESS, tips nondeterministic_output, traits replyShowsWork
  Returns a list of the consumers in a consumer group.
xinfo|entry 4 1.0.0 readonly, key 2 RO ACCESS, tips nondeterministic_output, traits replyShowsWork
  Returns the state and the history of one entry in each consumer group.
  O(N) where N is the number of groups.
xinfo|groups 3 5.0.0 readonly, key 2 RO ACCESS, traits replyShowsWork
  Returns a list of the consumer groups of a stream.
xinfo|help 2 5.0.0 loading stale
  Returns helpful text about the different subcommands.
xinfo|settings -3 1.0.0 readonly, key 2 RO ACCESS, tips nondeterministic_output, traits replyShowsWork
  Returns the settings of a stream, or the settings and the state of a consumer group.
xinfo|storage 3 1.0.0 readonly noscript, key 2 RO ACCESS, tips nondeterministic_output
  Returns how much of a stream is in memory, and how much on disk.
  O(N) where N is the number of the stream's extents.
xinfo|stream -3 5.0.0 readonly, key 2 RO ACCESS, traits replyShowsWork
  Returns information about a stream.
xjob -2 1.0.0
  A container for commands on the jobs of a queue.
  Depends on subcommand.
xjob|cell -8 1.0.0 readonly denyoom noscript no_multi, key 2 RO ACCESS, tips nondeterministic_output
  Returns cells of the journals of a worker's jobs.
  O(N) where N is the number of cells, at most 1000.
xjob|cells 5 1.0.0 readonly noscript no_multi, key 2 RO ACCESS, tips nondeterministic_output
  Returns a page of a job's steps, sleeps, signals and children.
  O(N) where N is the number of cells, at most 100.
xjob|children -8 1.0.0 write noscript no_multi, key 2 RW ACCESS DELETE, traits doesTasks
  Looks up, retries or removes the children of a job.
  O(N) where N is the number of children, at most 10000.
xjob|create 5 1.0.0 write denyoom noscript no_multi, key 2 RW INSERT
  Writes the list of a queue's partitions, and its settings.
xjob|define -4 1.0.0 write denyoom noscript no_multi, key 2 RW UPDATE, traits doesTasks givesSettings addsObjects
  Creates a queue or a partition with its groups, or stores its settings.
xjob|describe 3 1.0.0 readonly noscript, key 2 RO ACCESS, tips nondeterministic_output
  Returns the counts of a queue's jobs by state, and its settings.
xjob|discard 3 1.0.0 write noscript no_multi, key 2 RW DELETE
  Deletes a partition that has never had a job.
xjob|drop 4 1.0.0 write noscript no_multi, key 2 RW DELETE
  Begins or ends the deletion of a partitioned queue.
xjob|expire -5 1.0.0 write noscript no_multi, key 2 RW DELETE
  Shortens the time of some ids of a queue that are strings.
  O(N) where N is the number of ids, at most 1000.
xjob|fill -10 1.0.0 write noscript no_multi, key 2 RW ACCESS UPDATE
  Stores the outcomes of children that their parent's worker has looked up.
  O(N) where N is the number of outcomes, at most 1000.
xjob|get -5 1.0.0 readonly noscript, key 2 RO ACCESS, tips nondeterministic_output
  Returns the state, progress and result of a job.
xjob|help 2 1.0.0 loading stale
  Returns helpful text about the different subcommands.
xjob|join -6 1.0.0 write denyoom noscript no_multi, key 2 RW UPDATE, traits doesTasks givesSettings addsObjects announcesWorkers
  Sets a queue or a partition up for a worker.
xjob|keys 4 1.0.0 readonly noscript no_multi, key 2 RO, tips nondeterministic_output
  Returns a page of the keys of a queue or a partition.
  O(N) where N is the number of keys that it looks at, at most 20000.
xjob|letters 4 1.0.0 readonly noscript no_multi, key 2 RO ACCESS, tips nondeterministic_output
  Returns letters that a queue has yet to send to the parents or children of its jobs.
  O(N) where N is the number of letters, at most 1000.
xjob|list -6 1.0.0 readonly noscript no_multi, key 2 RO ACCESS, tips nondeterministic_output
  Returns a page of the jobs with a state.
  O(N) where N is the number of jobs that it looks at, at most 2000.
xjob|open -9 1.0.0 write noscript no_multi, key 2 RW ACCESS UPDATE
  Makes cells in the journals of a worker's jobs, unless they exist.
  O(N) where N is the number of cells, at most 1000.
xjob|outcomes 6 1.0.0 readonly noscript no_multi, key 2 RO ACCESS, tips nondeterministic_output
  Returns a page of the outcomes of a job's children.
  O(N) where N is the number of outcomes, at most 1000.
xjob|park -8 1.0.0 write noscript no_multi, key 2 RW UPDATE, traits doesTasks
  Lets jobs wait for cells without a worker.
  O(N) where N is the number of cells, at most 1000.
xjob|partitions 3 1.0.0 readonly noscript no_multi, key 2 RO
  Returns the number of a queue's partitions, and its stored settings.
xjob|recap -7 1.0.0 readonly noscript no_multi, key 2 RO ACCESS, tips nondeterministic_output
  Returns the steps and waits that a job's handler has passed, for its next run.
  O(N) where N is the number of cells, at most 1000.
xjob|remove -5 1.0.0 write noscript, key 2 RW DELETE, traits doesTasks
  Deletes a job or a schedule, and frees the job's id.
xjob|report -9 1.0.0 write noscript no_multi, key 2 RW UPDATE
  Stores the outcomes of children that letters bring.
  O(N) where N is the number of letters, at most 1000.
xjob|retry -5 1.0.0 write noscript, key 2 RW UPDATE, traits doesTasks
  Lets a dead or delayed job run now.
xjob|running 7 1.0.0 readonly noscript no_multi, key 2 RO, traits givesUp announcesWorkers
  Tells the leader whether the workers that gave some options are still running.
xjob|seal 7 1.0.0 write noscript no_multi, key 2 RW ACCESS UPDATE
  Notes that all children of one call were added.
xjob|sent -4 1.0.0 write noscript no_multi, key 2 RW DELETE
  Forgets letters that have arrived.
  O(N) where N is the number of letters, at most 1000.
xjob|shorten 4 1.0.0 write noscript, key 2 RW UPDATE
  Shortens the time for which a queue remembers its present ids and results.
xjob|signal -7 1.0.0 write denyoom noscript no_multi, key 2 RW UPDATE
  Gives a job the value that it waits for, or will wait for.
xjob|tenant 5 1.0.0 write noscript no_multi, key 2 RW UPDATE
  Sets the limits of one tenant of a queue.
xjob|tenants -5 1.0.0 readonly noscript no_multi, key 2 RO ACCESS, tips nondeterministic_output
  Returns a page of a queue's tenants, with their counts and limits.
  O(N) where N is the number of tenants, and of the entries that it counts, at most 6000.
xjob|wait -5 1.0.0 readonly blocking noscript, key 2 RO ACCESS, tips nondeterministic_output
  Returns a job once it is done or dead. Blocks until then.
xlen 2 5.0.0 readonly fast, key 1 RO
  Return the number of messages in a stream.
xnack -7 8.8.0 write fast, key 1 RW UPDATE
  Releases pending messages back to the consumer group without acknowledging them.
  O(1) for each message ID processed.
xpending -3 5.0.0 readonly, key 1 RO ACCESS, tips nondeterministic_output
  Returns the information and entries from a stream consumer group's pending entries list.
  O(log(P)+N) with P the pending entries and N the entries returned or skipped.
xrange -4 5.0.0 readonly, key 1 RO ACCESS, traits stopsWhenFull replyShowsWork
  Returns the messages from a stream within a range of IDs.
  O(N) with N being the number of elements being returned. If N is constant (e.g. always asking for the first 10 elements with COUNT), you can consider it O(1).
xread -4 5.0.0 readonly blocking movablekeys, streams 1 RO ACCESS, traits stopsWhenFull replyShowsWork
  Returns messages from multiple streams with IDs greater than the ones requested. Blocks until a message is available otherwise.
  For each stream mentioned: O(N) with N being the number of elements being returned, it means that XREAD-ing with a fixed COUNT is O(1). Note that when the BLOCK option is used, XADD will pay O(M) time in order to serve the M clients blocked on the stream getting new data.
xreadgroup -7 5.0.0 write blocking movablekeys, streams 4 RO ACCESS, traits doesTasks replyShowsWork addsObjects
  Returns new or historical messages from a stream for a consumer in a group. Blocks until a message is available otherwise.
  For each stream mentioned: O(M) with M being the number of elements returned. If M is constant (e.g. always asking for the first 10 elements with COUNT), you can consider it O(1). On the other side when XREADGROUP blocks, XADD will pay the O(N) time in order to serve the N clients blocked on the stream getting new data.
xrevrange -4 5.0.0 readonly, key 1 RO ACCESS, traits stopsWhenFull replyShowsWork
  Returns the messages from a stream within a range of IDs in reverse order.
  O(N) with N being the number of elements being returned. If N is constant (e.g. always asking for the first 10 elements with COUNT), you can consider it O(1).
xsetid -3 5.0.0 write denyoom fast, key 1 RW UPDATE
  An internal command for replicating stream values.
xtrim -4 5.0.0 write, key 1 RW DELETE, tips nondeterministic_output
  Deletes messages from the beginning of a stream.
  O(N), with N being the number of evicted entries. Constant times are very small however, since entries are organized in macro nodes containing multiple entries that can be released with a single deallocation.
`,
}
