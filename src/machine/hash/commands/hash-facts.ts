// The facts of the commands on hashes, in the format of facts-table.ts.

export const HASH_FACTS = `
hdel -3 2.0.0 write fast, key 1 RW DELETE
  Deletes one or more fields and their values from a hash. Deletes the hash if no fields remain.
  O(N) where N is the number of fields to be removed.
hexists 3 2.0.0 readonly fast, key 1 RO
  Determines whether a field exists in a hash.
hget 3 2.0.0 readonly fast, key 1 RO ACCESS
  Returns the value of a field in a hash.
hgetall 2 2.0.0 readonly, key 1 RO ACCESS, tips nondeterministic_output_order
  Returns all fields and values in a hash.
  O(N) where N is the size of the hash.
hgetdel -5 8.0.0 write fast, key 1 RW ACCESS DELETE
  Returns the values of fields and deletes them from the hash.
  O(N) where N is the number of fields.
hincrby 4 2.0.0 write denyoom fast, key 1 RW ACCESS UPDATE
  Increments the integer value of a field in a hash by a number. Uses 0 as initial value if the field doesn't exist.
hincrbyfloat 4 2.6.0 write denyoom fast, key 1 RW ACCESS UPDATE
  Increments the floating point value of a field by a number. Uses 0 as initial value if the field doesn't exist.
hkeys 2 2.0.0 readonly, key 1 RO ACCESS, tips nondeterministic_output_order
  Returns all fields in a hash.
  O(N) where N is the size of the hash.
hlen 2 2.0.0 readonly fast, key 1 RO
  Returns the number of fields in a hash.
hmget -3 2.0.0 readonly fast, key 1 RO ACCESS
  Returns the values of one or more fields in a hash.
  O(N) where N is the number of fields being requested.
hmset -4 2.0.0 write denyoom fast, key 1 RW UPDATE
  Sets the values of multiple fields.
  O(N) where N is the number of fields being set.
hrandfield -2 6.2.0 readonly, key 1 RO ACCESS, tips nondeterministic_output
  Returns one or more random fields from a hash.
  O(N) where N is the number of fields returned.
hscan -3 2.8.0 readonly, key 1 RO ACCESS, tips nondeterministic_output
  Iterates over fields and values of a hash.
  O(1) for every call. O(N) for a complete iteration, where N is the size of the hash.
hset -4 2.0.0 write denyoom fast, key 1 RW UPDATE
  Creates or modifies the value of a field in a hash.
  O(N) where N is the number of fields being set.
hsetnx 4 2.0.0 write denyoom fast, key 1 RW INSERT
  Sets the value of a field in a hash only when the field doesn't exist.
hstrlen 3 3.2.0 readonly fast, key 1 RO
  Returns the length of the value of a field.
hvals 2 2.0.0 readonly, key 1 RO ACCESS, tips nondeterministic_output_order
  Returns all values in a hash.
  O(N) where N is the size of the hash.
`
