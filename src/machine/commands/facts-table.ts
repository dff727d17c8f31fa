// The facts of all commands of the state machine, by their group. facts.ts reads them.
//
//   name arity since flags ..., keys, categories, tips
//     what the command does
//     how long it takes, unless that is O(1)
//
// Arity, flags, categories and tips are those of COMMAND INFO, and the texts those of COMMAND DOCS. Keys are
// written as a form, the word at which it begins, and flags:
//
//   key 1             word 1
//   two-keys 1        words 1 and 2
//   keys 1            word 1 and all after it
//   keys-but-last 1   the same without the last word
//   pairs 1           every second word
//   counted 1         as many as word 1 says, which are after it
//   streams 1         the first half of the words after STREAMS, which is word 1 or a later one
//
// `categories` names those that do not follow from the flags and the group (`categoriesOf`).
//
// Unlike in Redis, commands that move elements between lists have no `denyoom`: workers drain queues with them, and
// they add no data.

import { SCRIPT_FACTS } from '../scripts/commands/script-facts.ts'

export const FACTS_TABLE = {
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
xautoclaim -6 6.2.0 write fast, key 1 RW DELETE, tips nondeterministic_output
  Changes, or acquires, ownership of messages in a consumer group, as if the messages were delivered to as consumer group member.
  O(1) if COUNT is small.
xcfgset -2 8.6.0 write fast, key 1 RW UPDATE
  Sets the IDMP configuration parameters, the retention and the dead-letter stream of a stream.
xclaim -6 5.0.0 write fast, key 1 RW UPDATE, tips nondeterministic_output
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
xgroup|cfgset -5 1.0.0 write, key 2 RW UPDATE
  Sets how a consumer group delivers its entries: lease, retries, dead letters, order and limits.
xgroup|create -5 5.0.0 write denyoom, key 2 RW INSERT
  Creates a consumer group.
xgroup|createconsumer 5 6.2.0 write denyoom, key 2 RW INSERT
  Creates a consumer in a consumer group.
xgroup|delconsumer 5 5.0.0 write, key 2 RW DELETE
  Deletes a consumer from a consumer group.
  O(N) where N is the number of entries that are pending for the consumer.
xgroup|destroy 4 5.0.0 write, key 2 RW DELETE
  Destroys a consumer group.
  O(N) where N is the number of entries in the group's pending entries list (PEL).
xgroup|help 2 5.0.0 loading stale
  Returns helpful text about the different subcommands.
xgroup|redrive -4 1.0.0 write, key 2 RW UPDATE
  Redelivers dead letters to the consumer group that failed them.
  O(N) where N is the number of dead letters that it looks at, at most 10000.
xgroup|setid -5 5.0.0 write, key 2 RW UPDATE
  Sets the last-delivered ID of a consumer group.
xidmprecord 5 8.6.2 write denyoom fast, key 1 RW UPDATE
  An internal command for setting IDMP metadata on an existing stream message.
xinfo -2 5.0.0
  A container for stream introspection commands.
  Depends on subcommand.
xinfo|consumers 4 5.0.0 readonly, key 2 RO ACCESS, tips nondeterministic_output
  Returns a list of the consumers in a consumer group.
xinfo|entry 4 1.0.0 readonly, key 2 RO ACCESS, tips nondeterministic_output
  Returns the state and the history of one entry in each consumer group.
  O(N) where N is the number of groups.
xinfo|groups 3 5.0.0 readonly, key 2 RO ACCESS
  Returns a list of the consumer groups of a stream.
xinfo|help 2 5.0.0 loading stale
  Returns helpful text about the different subcommands.
xinfo|settings -3 1.0.0 readonly, key 2 RO ACCESS, tips nondeterministic_output
  Returns the settings of a stream, or the settings and the state of a consumer group.
xinfo|stream -3 5.0.0 readonly, key 2 RO ACCESS
  Returns information about a stream.
xlen 2 5.0.0 readonly fast, key 1 RO
  Return the number of messages in a stream.
xnack -7 8.8.0 write fast, key 1 RW UPDATE
  Releases pending messages back to the consumer group without acknowledging them.
  O(1) for each message ID processed.
xpending -3 5.0.0 readonly, key 1 RO ACCESS, tips nondeterministic_output
  Returns the information and entries from a stream consumer group's pending entries list.
  O(log(P)+N) with P the pending entries and N the entries returned or skipped.
xrange -4 5.0.0 readonly, key 1 RO ACCESS
  Returns the messages from a stream within a range of IDs.
  O(N) with N being the number of elements being returned. If N is constant (e.g. always asking for the first 10 elements with COUNT), you can consider it O(1).
xread -4 5.0.0 readonly blocking movablekeys, streams 1 RO ACCESS
  Returns messages from multiple streams with IDs greater than the ones requested. Blocks until a message is available otherwise.
  For each stream mentioned: O(N) with N being the number of elements being returned, it means that XREAD-ing with a fixed COUNT is O(1). Note that when the BLOCK option is used, XADD will pay O(M) time in order to serve the M clients blocked on the stream getting new data.
xreadgroup -7 5.0.0 write blocking movablekeys, streams 4 RO ACCESS
  Returns new or historical messages from a stream for a consumer in a group. Blocks until a message is available otherwise.
  For each stream mentioned: O(M) with M being the number of elements returned. If M is constant (e.g. always asking for the first 10 elements with COUNT), you can consider it O(1). On the other side when XREADGROUP blocks, XADD will pay the O(N) time in order to serve the N clients blocked on the stream getting new data.
xrevrange -4 5.0.0 readonly, key 1 RO ACCESS
  Returns the messages from a stream within a range of IDs in reverse order.
  O(N) with N being the number of elements being returned. If N is constant (e.g. always asking for the first 10 elements with COUNT), you can consider it O(1).
xsetid -3 5.0.0 write denyoom fast, key 1 RW UPDATE
  An internal command for replicating stream values.
xtrim -4 5.0.0 write, key 1 RW DELETE, tips nondeterministic_output
  Deletes messages from the beginning of a stream.
  O(N), with N being the number of evicted entries. Constant times are very small however, since entries are organized in macro nodes containing multiple entries that can be released with a single deallocation.
`,
  list: `
blmove 6 6.2.0 write blocking, key 1 RW ACCESS DELETE, key 2 RW INSERT
  Pops an element from a list, pushes it to another list and returns it. Blocks until an element is available otherwise. Deletes the list if the last element was moved.
blmovem -6 8.10.0 write blocking, key 1 RW ACCESS DELETE, key 2 RW INSERT
  Pops elements from a list, pushes them to another list and returns them. Blocks until enough elements are available otherwise. Deletes the list if the last element was moved.
  O(N) where N is the number of elements moved.
blmpop -5 7.0.0 write blocking movablekeys, counted 2 RW ACCESS DELETE
  Pops the first element from one of multiple lists. Blocks until an element is available otherwise. Deletes the list if the last element was popped.
  O(N+M) where N is the number of provided keys and M is the number of elements returned.
blpop -3 2.0.0 write blocking, keys-but-last 1 RW ACCESS DELETE
  Removes and returns the first element in a list. Blocks until an element is available otherwise. Deletes the list if the last element was popped.
  O(N) where N is the number of provided keys.
brpop -3 2.0.0 write blocking, keys-but-last 1 RW ACCESS DELETE
  Removes and returns the last element in a list. Blocks until an element is available otherwise. Deletes the list if the last element was popped.
  O(N) where N is the number of provided keys.
brpoplpush 4 2.2.0 write blocking, key 1 RW ACCESS DELETE, key 2 RW INSERT
  Pops an element from a list, pushes it to another list and returns it. Block until an element is available otherwise. Deletes the list if the last element was popped.
lindex 3 1.0.0 readonly, key 1 RO ACCESS
  Returns an element from a list by its index.
  O(N) where N is the number of elements to traverse to get to the element at index. This makes asking for the first or the last element of the list O(1).
linsert 5 2.2.0 write denyoom, key 1 RW INSERT
  Inserts an element before or after another element in a list.
  O(N) where N is the number of elements to traverse before seeing the value pivot. This means that inserting somewhere on the left end on the list (head) can be considered O(1) and inserting somewhere on the right end (tail) is O(N).
llen 2 1.0.0 readonly fast, key 1 RO
  Returns the length of a list.
lmove 5 6.2.0 write, key 1 RW ACCESS DELETE, key 2 RW INSERT
  Returns an element after popping it from one list and pushing it to another. Deletes the list if the last element was moved.
lmovem -5 8.10.0 write, key 1 RW ACCESS DELETE, key 2 RW INSERT
  Returns elements after popping them from one list and pushing them to another. Deletes the list if the last element was moved.
  O(N) where N is the number of elements moved.
lmpop -4 7.0.0 write movablekeys, counted 1 RW ACCESS DELETE
  Returns multiple elements from a list after removing them. Deletes the list if the last element was popped.
  O(N+M) where N is the number of provided keys and M is the number of elements returned.
lpop -2 1.0.0 write fast, key 1 RW ACCESS DELETE
  Returns the first elements in a list after removing it. Deletes the list if the last element was popped.
  O(N) where N is the number of elements returned
lpos -3 6.0.6 readonly, key 1 RO ACCESS
  Returns the index of matching elements in a list.
  O(N) where N is the number of elements in the list, for the average case. When searching for elements near the head or the tail of the list, or when the MAXLEN option is provided, the command may run in constant time.
lpush -3 1.0.0 write denyoom fast, key 1 RW INSERT
  Prepends one or more elements to a list. Creates the key if it doesn't exist.
  O(1) for each element added, so O(N) to add N elements when the command is called with multiple arguments.
lpushx -3 2.2.0 write denyoom fast, key 1 RW INSERT
  Prepends one or more elements to a list only when the list exists.
  O(1) for each element added, so O(N) to add N elements when the command is called with multiple arguments.
lrange 4 1.0.0 readonly, key 1 RO ACCESS
  Returns a range of elements from a list.
  O(S+N) where S is the distance of start offset from HEAD for small lists, from nearest end (HEAD or TAIL) for large lists; and N is the number of elements in the specified range.
lrem 4 1.0.0 write, key 1 RW DELETE
  Removes elements from a list. Deletes the list if the last element was removed.
  O(N+M) where N is the length of the list and M is the number of elements removed.
lset 4 1.0.0 write denyoom, key 1 RW UPDATE
  Sets the value of an element in a list by its index.
  O(N) where N is the length of the list. Setting either the first or the last element of the list is O(1).
ltrim 4 1.0.0 write, key 1 RW DELETE
  Removes elements from both ends a list. Deletes the list if all elements were trimmed.
  O(N) where N is the number of elements to be removed by the operation.
rpop -2 1.0.0 write fast, key 1 RW ACCESS DELETE
  Returns and removes the last elements of a list. Deletes the list if the last element was popped.
  O(N) where N is the number of elements returned
rpoplpush 3 1.2.0 write, key 1 RW ACCESS DELETE, key 2 RW INSERT
  Returns the last element of a list after removing and pushing it to another list. Deletes the list if the last element was popped.
rpush -3 1.0.0 write denyoom fast, key 1 RW INSERT
  Appends one or more elements to a list. Creates the key if it doesn't exist.
  O(1) for each element added, so O(N) to add N elements when the command is called with multiple arguments.
rpushx -3 2.2.0 write denyoom fast, key 1 RW INSERT
  Appends an element to a list only when the list exists.
  O(1) for each element added, so O(N) to add N elements when the command is called with multiple arguments.
`,
  set: `
sadd -3 1.0.0 write denyoom fast, key 1 RW INSERT
  Adds one or more members to a set. Creates the key if it doesn't exist.
  O(1) for each element added, so O(N) to add N elements when the command is called with multiple arguments.
scard 2 1.0.0 readonly fast, key 1 RO
  Returns the number of members in a set.
sdiff -2 1.0.0 readonly, keys 1 RO ACCESS, tips nondeterministic_output_order
  Returns the members of the first set that are in none of the others.
  O(N*K) for K sets, of which the first has N members.
sdiffstore -3 1.0.0 write denyoom, key 1 OW UPDATE, keys 2 RO ACCESS
  Stores the members of the first set that are in none of the others.
  O(N*K) for K sets, of which the first has N members.
sinter -2 1.0.0 readonly, keys 1 RO ACCESS, tips nondeterministic_output_order
  Returns the members that all sets have.
  O(N*K) for K sets, of which the smallest has N members.
sintercard -3 7.0.0 readonly movablekeys, counted 1 RO ACCESS
  Returns the number of members that all sets have.
  O(N*K) for K sets, of which the smallest has N members.
sinterstore -3 1.0.0 write denyoom, key 1 RW UPDATE, keys 2 RO ACCESS
  Stores the members that all sets have.
  O(N*K) for K sets, of which the smallest has N members.
sismember 3 1.0.0 readonly fast, key 1 RO
  Determines whether a member belongs to a set.
smembers 2 1.0.0 readonly, key 1 RO ACCESS, tips nondeterministic_output_order
  Returns all members of a set.
  O(N) where N is the set cardinality.
smismember -3 6.2.0 readonly fast, key 1 RO ACCESS
  Determines whether multiple members belong to a set.
  O(N) where N is the number of elements being checked for membership
smove 4 1.0.0 write fast, key 1 RW ACCESS DELETE, key 2 RW INSERT
  Moves a member from one set to another.
spop -2 1.0.0 write fast, key 1 RW ACCESS DELETE, tips nondeterministic_output
  Returns one or more random members from a set after removing them. Deletes the set if the last member was popped.
  Without the count argument O(1), otherwise O(N) where N is the value of the passed count.
srandmember -2 1.0.0 readonly, key 1 RO ACCESS, tips nondeterministic_output
  Get one or multiple random members from a set
  Without the count argument O(1), otherwise O(N) where N is the absolute value of the passed count.
srem -3 1.0.0 write fast, key 1 RW DELETE
  Removes one or more members from a set. Deletes the set if the last member was removed.
  O(N) where N is the number of members to be removed.
sscan -3 2.8.0 readonly, key 1 RO ACCESS, tips nondeterministic_output
  Iterates over members of a set.
  O(1) for every call. O(N) for a complete iteration, including enough command calls for the cursor to return back to 0. N is the number of elements inside the collection.
sunion -2 1.0.0 readonly, keys 1 RO ACCESS, tips nondeterministic_output_order
  Returns the members that any of the sets has.
  O(N) for N members in all sets.
sunionstore -3 1.0.0 write denyoom, key 1 OW UPDATE, keys 2 RO ACCESS
  Stores the members that any of the sets has.
  O(N) for N members in all sets.
`,
  string: `
append 3 2.0.0 write denyoom fast, key 1 RW INSERT
  Appends a string to the value of a key. Creates the key if it doesn't exist.
  O(1). The amortized time complexity is O(1) assuming the appended value is small and the already present value is of any size, since the dynamic string library used by Redis will double the free space available on every reallocation.
decr 2 1.0.0 write denyoom fast, key 1 RW ACCESS UPDATE
  Decrements the integer value of a key by one. Uses 0 as initial value if the key doesn't exist.
decrby 3 1.0.0 write denyoom fast, key 1 RW ACCESS UPDATE
  Decrements a number from the integer value of a key. Uses 0 as initial value if the key doesn't exist.
get 2 1.0.0 readonly fast, key 1 RO ACCESS
  Returns the string value of a key.
getdel 2 6.2.0 write fast, key 1 RW ACCESS DELETE
  Returns the string value of a key after deleting the key.
getex -2 6.2.0 write fast, key 1 RW ACCESS UPDATE
  Returns the string value of a key after setting its expiration time.
getrange 4 2.4.0 readonly, key 1 RO ACCESS
  Returns a substring of the string stored at a key.
  O(N) where N is the length of the returned string.
getset 3 1.0.0 write denyoom fast, key 1 RW ACCESS UPDATE
  Returns the previous string value of a key after setting it to a new value.
incr 2 1.0.0 write denyoom fast, key 1 RW ACCESS UPDATE
  Increments the integer value of a key by one. Uses 0 as initial value if the key doesn't exist.
incrby 3 1.0.0 write denyoom fast, key 1 RW ACCESS UPDATE
  Increments the integer value of a key by a number. Uses 0 as initial value if the key doesn't exist.
incrbyfloat 3 2.6.0 write denyoom fast, key 1 RW ACCESS UPDATE
  Increment the floating point value of a key by a number. Uses 0 as initial value if the key doesn't exist.
lcs -3 7.0.0 readonly, two-keys 1 RO ACCESS
  Finds the longest common subsequence of two strings.
  O(N*M) where N and M are the lengths of the strings.
mget -2 1.0.0 readonly fast, keys 1 RO ACCESS, tips request_policy:multi_shard
  Atomically returns the string values of one or more keys.
  O(N) where N is the number of keys to retrieve.
mset -3 1.0.1 write denyoom, pairs 1 OW UPDATE, tips request_policy:multi_shard response_policy:all_succeeded
  Atomically creates or modifies the string values of one or more keys.
  O(N) where N is the number of keys to set.
msetnx -3 1.0.1 write denyoom, pairs 1 OW INSERT
  Atomically modifies the string values of one or more keys only when all keys don't exist.
  O(N) where N is the number of keys to set.
psetex 4 2.6.0 write denyoom, key 1 OW UPDATE
  Sets both string value and expiration time in milliseconds of a key. The key is created if it doesn't exist.
set -3 1.0.0 write denyoom, key 1 RW ACCESS UPDATE VARIABLE_FLAGS
  Sets the string value of a key, ignoring its type. The key is created if it doesn't exist.
setex 4 2.0.0 write denyoom, key 1 OW UPDATE
  Sets the string value and expiration time of a key. Creates the key if it doesn't exist.
setnx 3 1.0.0 write denyoom fast, key 1 OW INSERT
  Set the string value of a key only when the key doesn't exist.
setrange 4 2.2.0 write denyoom, key 1 RW UPDATE
  Overwrites a part of a string value with another by an offset. Creates the key if it doesn't exist.
  O(M) where M is the length of the new part. The first change after a GET or a snapshot copies the string.
strlen 2 2.2.0 readonly fast, key 1 RO
  Returns the length of a string value.
substr 4 1.0.0 readonly, key 1 RO ACCESS
  Returns a substring from a string value.
  O(N) where N is the length of the returned string.
`,
  bitmap: `
bitcount -2 2.6.0 readonly, key 1 RO ACCESS
  Counts the bits of a string that are set.
  O(N) for N bytes.
bitfield -2 3.2.0 write denyoom, key 1 RW ACCESS UPDATE
  Reads, sets and increments integers of any width in a string.
  O(1) for each operation.
bitfield_ro -2 6.0.0 readonly fast, key 1 RO ACCESS
  Reads integers of any width in a string.
  O(1) for each operation.
getbit 3 2.2.0 readonly fast, key 1 RO ACCESS
  Returns a bit value by offset.
setbit 4 2.2.0 write denyoom, key 1 RW ACCESS UPDATE
  Sets or clears the bit at offset of the string value. Creates the key if it doesn't exist.
  As SETRANGE.
`,
  generic: `
copy -3 6.2.0 write denyoom, key 1 RO ACCESS, key 2 OW UPDATE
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
keys 2 1.0.0 readonly, categories dangerous, tips request_policy:all_shards nondeterministic_output_order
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
restore -4 2.6.0 write denyoom, key 1 OW UPDATE, categories dangerous
  Creates a key from the serialized representation of a value.
  O(1) to create the new key and additional O(N*M) to reconstruct the serialized value, where N is the number of Redis objects composing the value and M their average size. For small string values the time complexity is thus O(1)+O(1*M) where M is small, so simply O(1). However for sorted set values the complexity is O(N*M*log(N)) because inserting values into sorted sets is O(log(N)).
scan -2 2.8.0 readonly touches_arbitrary_keys, tips nondeterministic_output request_policy:special response_policy:special
  Iterates over the key names in the database.
  O(1) for every call. O(N) for a complete iteration, including enough command calls for the cursor to return back to 0. N is the number of elements inside the collection.
slotcast.bury -2 1.0.0 write, keys 1 RM DELETE
  Removes expired keys.
  O(N*log(K)) where N is the number of keys named and K that of keys with an expiry.
sort -2 1.0.0 write denyoom movablekeys, key 1 RO ACCESS, categories set sortedset list dangerous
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
slotcast.due -3 1.0.0 write, key 1 RW UPDATE
  Does the tasks of a stream that are due.
slotcast.forget -4 1.0.0 write, key 1 RW DELETE
  Deletes consumers that have been silent for long.
slotcast.plan 4 1.0.0 write, key 1 RW UPDATE
  Sets the next occurrence of a recurring entry.
slotcast.block-entries 2 1.0.0 write
  Sets the most entries of a stream block.
`,
  scripting: SCRIPT_FACTS,
} as const
