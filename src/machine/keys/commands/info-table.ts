// What Slotcast knows of the commands for any key or database. commands/command-info.ts explains the format.

export const KEY_INFO = {
  generic: `
copy -3 6.2.0 write denyoom, key 1 RO ACCESS, key 2 OW UPDATE, traits copies isSlowWrite addsObjects
  Copies the value of a key to a new key.
  O(N) worst case for collections, where N is the number of nested items. O(1) for string values.
del -2 1.0.0 write, keys 1 RM DELETE, tips request_policy:multi_shard response_policy:agg_sum
  Deletes one or more keys.
  O(N) where N is the number of keys that will be removed.
dump 2 2.6.0 readonly, key 1 RO ACCESS, tips nondeterministic_output
  Returns a serialized representation of the value stored at a key.
  O(1) to access the key and additional O(N*M) to serialize it, where N is the number of Redis objects composing the value and M their average size. For small string values the time complexity is thus O(1)+O(1*M) where M is small, so simply O(1).
exists -2 1.0.0 readonly fast, keys 1 RO, tips request_policy:multi_shard response_policy:agg_sum
  Determines whether one or more keys exist.
  O(N) where N is the number of keys to check.
expire -3 1.0.0 write fast, key 1 RW UPDATE
  Sets the expiration time of a key in seconds.
expireat -3 1.2.0 write fast, key 1 RW UPDATE
  Sets the expiration time of a key to a Unix timestamp.
expiretime 2 7.0.0 readonly fast, key 1 RO ACCESS
  Returns the expiration time of a key as a Unix timestamp.
keys 2 1.0.0 readonly, categories dangerous, tips request_policy:all_shards nondeterministic_output_order, traits isScan
  Returns all key names that match a pattern.
  O(N) with N being the number of keys in the database, under the assumption that the key names in the database and the given pattern have limited length.
move 3 1.0.0 write fast, key 1 RW ACCESS UPDATE
  Moves a key to another database.
object -2 2.2.3
  A container for object introspection commands.
  Depends on subcommand.
object|encoding 3 2.2.3 readonly, key 2 RO, tips nondeterministic_output
  Returns the internal encoding of a Redis object.
object|freq 3 4.0.0 readonly, key 2 RO, tips nondeterministic_output
  Returns the logarithmic access frequency counter of a Redis object.
object|help 2 6.2.0 loading stale, categories keyspace
  Returns helpful text about the different subcommands.
object|idletime 3 2.2.3 readonly, key 2 RO, tips nondeterministic_output
  Returns the time since the last access to a Redis object.
object|refcount 3 2.2.3 readonly, key 2 RO, tips nondeterministic_output
  Returns the reference count of a value of a key.
persist 2 2.2.0 write fast, key 1 RW UPDATE
  Removes the expiration time of a key.
pexpire -3 2.6.0 write fast, key 1 RW UPDATE
  Sets the expiration time of a key in milliseconds.
pexpireat -3 2.6.0 write fast, key 1 RW UPDATE
  Sets the expiration time of a key to a Unix milliseconds timestamp.
pexpiretime 2 7.0.0 readonly fast, key 1 RO ACCESS
  Returns the expiration time of a key as a Unix milliseconds timestamp.
pttl 2 2.6.0 readonly fast, key 1 RO ACCESS, tips nondeterministic_output
  Returns the expiration time in milliseconds of a key.
randomkey 1 1.0.0 readonly touches_arbitrary_keys, tips request_policy:all_shards response_policy:special nondeterministic_output
  Returns a random key name from the database.
rename 3 1.0.0 write, key 1 RW ACCESS DELETE, key 2 OW UPDATE
  Renames a key and overwrites the destination.
renamenx 3 1.0.0 write fast, key 1 RW ACCESS DELETE, key 2 OW INSERT
  Renames a key only when the target key name doesn't exist.
restore -4 2.6.0 write denyoom, key 1 OW UPDATE, categories dangerous, traits isSlowWrite givesSettings makesHugeNumbers
  Creates a key from the serialized representation of a value.
  O(1) to create the new key and additional O(N*M) to reconstruct the serialized value, where N is the number of Redis objects composing the value and M their average size. For small string values the time complexity is thus O(1)+O(1*M) where M is small, so simply O(1). However for sorted set values the complexity is O(N*M*log(N)) because inserting values into sorted sets is O(log(N)).
restore-asking -4 3.0.0 write denyoom asking, key 1 OW UPDATE, categories dangerous, traits isSlowWrite givesSettings makesHugeNumbers
  The same as RESTORE. MIGRATE sends it from a node of a Redis Cluster.
  The same as that of RESTORE.
scan -2 2.8.0 readonly touches_arbitrary_keys, tips nondeterministic_output request_policy:special response_policy:special, traits isScan
  Iterates over the key names in the database.
  O(1) for every call. O(N) for a complete iteration, including enough command calls for the cursor to return back to 0. N is the number of elements inside the collection.
slotcast.bury -2 1.0.0 write, keys 1 RM DELETE
  Removes expired keys.
  O(N*log(K)) where N is the number of keys named and K that of keys with an expiry.
sort -2 1.0.0 write denyoom movablekeys, key 1 RO ACCESS, categories set sortedset list dangerous, traits copies isSlowWrite
  Sorts the elements in a list, a set, or a sorted set, optionally storing the result.
  O(N*log(N)) where N is the number of elements to sort. With a BY pattern that names no key, O(M) for M returned elements of a list or a sorted set.
sort_ro -2 7.0.0 readonly movablekeys, key 1 RO ACCESS, categories set sortedset list dangerous
  Returns the sorted elements of a list, a set, or a sorted set.
  As SORT.
touch -2 3.2.1 readonly fast, keys 1 RO, tips request_policy:multi_shard response_policy:agg_sum
  Returns the number of existing keys out of those specified after updating the time they were last accessed.
  O(N) where N is the number of keys that will be touched.
ttl 2 1.0.0 readonly fast, key 1 RO ACCESS, tips nondeterministic_output
  Returns the expiration time in seconds of a key.
type 2 1.0.0 readonly fast, key 1 RO
  Determines the type of value stored at a key.
unlink -2 4.0.0 write fast, keys 1 RM DELETE, tips request_policy:multi_shard response_policy:agg_sum
  Asynchronously deletes one or more keys.
  O(1) for each key removed regardless of its size. Then the command does O(N) work in a different thread in order to reclaim memory, where N is the number of allocations the deleted objects where composed of.
`,
  server: `
dbsize 1 1.0.0 readonly fast, categories keyspace, tips request_policy:all_shards response_policy:agg_sum
  Returns the number of keys in the database.
flushall -1 1.0.0 write, categories keyspace dangerous, tips request_policy:all_shards response_policy:all_succeeded
  Removes all keys from all databases.
  O(N) where N is the total number of keys in all databases
flushdb -1 1.0.0 write, categories keyspace dangerous, tips request_policy:all_shards response_policy:all_succeeded
  Remove all keys from the current database.
  O(N) where N is the number of keys in the selected database
memory -2 4.0.0
  A container for memory diagnostics commands.
  Depends on subcommand.
memory|usage -3 4.0.0 readonly, key 2 RO
  Estimates the bytes that a key and its value take.
  O(N) where N is the number of samples.
swapdb 3 4.0.0 write fast, categories keyspace dangerous
  Swaps two databases.
  O(N) where N is the count of clients watching or blocking on keys from both databases.
slotcast.close 4 1.0.0 write, key 1 RW UPDATE, traits isSlowWrite
  Moves old blocks of a stream into an extent.
slotcast.rewrite 3 1.0.0 write, key 1 RW UPDATE, traits isSlowWrite
  Moves the entries that are left in an extent back into memory.
slotcast.due -3 1.0.0 write, key 1 RW UPDATE
  Does the tasks of a stream that are due.
slotcast.arrive -4 1.0.0 write, key 1 RW UPDATE
  Lets delayed entries arrive from disk.
slotcast.forget -4 1.0.0 write, key 1 RW DELETE
  Deletes consumers that have been silent for long.
slotcast.refill 4 1.0.0 write, key 1 RW DELETE
  Moves jobs from the backlog of a tenant into its queue.
slotcast.overtake -4 1.0.0 write, key 1 RW DELETE
  Moves jobs whose ordering keys are free from the backlog of a tenant into its queue.
slotcast.sweep-ids 3 1.0.0 write, key 1 RW DELETE
  Frees the oldest records in a table of ids.
slotcast.lost-ids 4 1.0.0 write, key 1 RW UPDATE
  Notes that records in a table of ids are lost.
slotcast.plan 4 1.0.0 write, key 1 RW UPDATE
  Sets the next occurrence of a recurring entry.
slotcast.block-entries 2 1.0.0 write
  Sets the most entries of a stream block.
`,
}
