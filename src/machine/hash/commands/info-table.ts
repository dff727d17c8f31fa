// What Slotcast knows of the commands on hashes. commands/command-info.ts explains the format.

export const HASH_INFO = {
  hash: `
hdel -3 2.0.0 write fast, key 1 RW DELETE
  Deletes one or more fields and their values from a hash. Deletes the hash if no fields remain.
  O(N) where N is the number of fields to be removed.
hexists 3 2.0.0 readonly fast, key 1 RO
  Determines whether a field exists in a hash.
hexpire -6 7.4.0 write fast, key 1 RW UPDATE
  Sets when fields of a hash expire, in seconds from now.
  O(N) where N is the number of fields.
hexpireat -6 7.4.0 write fast, key 1 RW UPDATE
  Sets when fields of a hash expire, as a Unix time in seconds.
  O(N) where N is the number of fields.
hexpiretime -5 7.4.0 readonly fast, key 1 RO ACCESS
  Returns when fields of a hash expire, as a Unix time in seconds.
  O(N) where N is the number of fields.
hget 3 2.0.0 readonly fast, key 1 RO ACCESS
  Returns the value of a field in a hash.
hgetall 2 2.0.0 readonly, key 1 RO ACCESS, tips nondeterministic_output_order, traits replyShowsWork
  Returns all fields and values in a hash.
  O(N) where N is the size of the hash.
hgetdel -5 8.0.0 write fast, key 1 RW ACCESS DELETE
  Returns the values of fields and deletes them from the hash.
  O(N) where N is the number of fields.
hgetex -5 8.0.0 write fast, key 1 RW ACCESS UPDATE
  Returns the values of fields, and can set or remove their expiry.
  O(N) where N is the number of fields.
hincrby 4 2.0.0 write denyoom fast, key 1 RW ACCESS UPDATE
  Increments the integer value of a field in a hash by a number. Uses 0 as initial value if the field doesn't exist.
hincrbyfloat 4 2.6.0 write denyoom fast, key 1 RW ACCESS UPDATE
  Increments the floating point value of a field by a number. Uses 0 as initial value if the field doesn't exist.
hkeys 2 2.0.0 readonly, key 1 RO ACCESS, tips nondeterministic_output_order, traits replyShowsWork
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
hpersist -5 7.4.0 write fast, key 1 RW UPDATE
  Removes the expiry of fields of a hash.
  O(N) where N is the number of fields.
hpexpire -6 7.4.0 write fast, key 1 RW UPDATE
  Sets when fields of a hash expire, in milliseconds from now.
  O(N) where N is the number of fields.
hpexpireat -6 7.4.0 write fast, key 1 RW UPDATE
  Sets when fields of a hash expire, as a Unix time in milliseconds.
  O(N) where N is the number of fields.
hpexpiretime -5 7.4.0 readonly fast, key 1 RO ACCESS
  Returns when fields of a hash expire, as a Unix time in milliseconds.
  O(N) where N is the number of fields.
hpttl -5 7.4.0 readonly fast, key 1 RO ACCESS, tips nondeterministic_output
  Returns the milliseconds until fields of a hash expire.
  O(N) where N is the number of fields.
hrandfield -2 6.2.0 readonly, key 1 RO ACCESS, tips nondeterministic_output, traits replyShowsWork
  Returns one or more random fields from a hash.
  O(N) where N is the number of fields returned.
hscan -3 2.8.0 readonly, key 1 RO ACCESS, tips nondeterministic_output, traits isScan
  Iterates over fields and values of a hash.
  O(1) for every call. O(N) for a complete iteration, where N is the size of the hash.
hset -4 2.0.0 write denyoom fast, key 1 RW UPDATE
  Creates or modifies the value of a field in a hash.
  O(N) where N is the number of fields being set.
hsetex -6 8.0.0 write denyoom fast, key 1 RW UPDATE
  Sets the values of fields, and can set or keep their expiry.
  O(N) where N is the number of fields.
hsetnx 4 2.0.0 write denyoom fast, key 1 RW INSERT
  Sets the value of a field in a hash only when the field doesn't exist.
hstrlen 3 3.2.0 readonly fast, key 1 RO
  Returns the length of the value of a field.
httl -5 7.4.0 readonly fast, key 1 RO ACCESS, tips nondeterministic_output
  Returns the seconds until fields of a hash expire.
  O(N) where N is the number of fields.
hvals 2 2.0.0 readonly, key 1 RO ACCESS, tips nondeterministic_output_order, traits replyShowsWork
  Returns all values in a hash.
  O(N) where N is the size of the hash.
`,
}
