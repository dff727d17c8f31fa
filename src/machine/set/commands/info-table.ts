// What Slotcast knows of the commands on sets. commands/command-info.ts explains the format.

export const SET_INFO = {
  set: `
sadd -3 1.0.0 write denyoom fast, key 1 RW INSERT
  Adds one or more members to a set. Creates the key if it doesn't exist.
  O(1) for each element added, so O(N) to add N elements when the command is called with multiple arguments.
scard 2 1.0.0 readonly fast, key 1 RO
  Returns the number of members in a set.
sdiff -2 1.0.0 readonly, keys 1 RO ACCESS, tips nondeterministic_output_order, traits combinesSets
  Returns the members of the first set that are in none of the others.
  O(N*K) for K sets, of which the first has N members.
sdiffstore -3 1.0.0 write denyoom, key 1 OW UPDATE, keys 2 RO ACCESS, traits combinesSets copies isSlowWrite
  Stores the members of the first set that are in none of the others.
  O(N*K) for K sets, of which the first has N members.
sinter -2 1.0.0 readonly, keys 1 RO ACCESS, tips nondeterministic_output_order, traits combinesSets
  Returns the members that all sets have.
  O(N*K) for K sets, of which the smallest has N members.
sintercard -3 7.0.0 readonly movablekeys, counted 1 RO ACCESS, traits combinesSets
  Returns the number of members that all sets have.
  O(N*K) for K sets, of which the smallest has N members.
sinterstore -3 1.0.0 write denyoom, key 1 RW UPDATE, keys 2 RO ACCESS, traits combinesSets copies isSlowWrite
  Stores the members that all sets have.
  O(N*K) for K sets, of which the smallest has N members.
sismember 3 1.0.0 readonly fast, key 1 RO
  Determines whether a member belongs to a set.
smembers 2 1.0.0 readonly, key 1 RO ACCESS, tips nondeterministic_output_order, traits replyShowsWork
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
srandmember -2 1.0.0 readonly, key 1 RO ACCESS, tips nondeterministic_output, traits replyShowsWork
  Get one or multiple random members from a set
  Without the count argument O(1), otherwise O(N) where N is the absolute value of the passed count.
srem -3 1.0.0 write fast, key 1 RW DELETE
  Removes one or more members from a set. Deletes the set if the last member was removed.
  O(N) where N is the number of members to be removed.
sscan -3 2.8.0 readonly, key 1 RO ACCESS, tips nondeterministic_output, traits isScan
  Iterates over members of a set.
  O(1) for every call. O(N) for a complete iteration, including enough command calls for the cursor to return back to 0. N is the number of elements inside the collection.
sunion -2 1.0.0 readonly, keys 1 RO ACCESS, tips nondeterministic_output_order, traits combinesSets
  Returns the members that any of the sets has.
  O(N) for N members in all sets.
sunionstore -3 1.0.0 write denyoom, key 1 OW UPDATE, keys 2 RO ACCESS, traits combinesSets copies isSlowWrite
  Stores the members that any of the sets has.
  O(N) for N members in all sets.
`,
}
