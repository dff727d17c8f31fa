// What Slotcast knows of the commands on strings. commands/command-info.ts explains the format.

export const STRING_INFO = {
  string: `
append 3 2.0.0 write denyoom fast, key 1 RW INSERT, traits makesHugeNumbers
  Appends a string to the value of a key. Creates the key if it doesn't exist.
  O(1). The amortized time complexity is O(1) assuming the appended value is small and the already present value is of any size, since the dynamic string library used by Redis will double the free space available on every reallocation.
decr 2 1.0.0 write denyoom fast, key 1 RW ACCESS UPDATE
  Decrements the integer value of a key by one. Uses 0 as initial value if the key doesn't exist.
decrby 3 1.0.0 write denyoom fast, key 1 RW ACCESS UPDATE
  Decrements a number from the integer value of a key. Uses 0 as initial value if the key doesn't exist.
delex -2 8.4.0 write fast, key 1 RW DELETE VARIABLE_FLAGS
  Deletes a key, or deletes it only if its string equals a value or differs from it.
delifeq 3 9.0.0 write fast, key 1 RM DELETE
  Deletes a key if its string equals a value.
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
msetex -4 8.4.0 write denyoom movablekeys, counted-pairs 1 OW UPDATE, tips request_policy:multi_shard response_policy:all_succeeded
  Sets several strings with one expiry, if asked only when none or all of them exist.
  O(N) for N keys.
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
setrange 4 2.2.0 write denyoom, key 1 RW UPDATE, traits makesHugeNumbers writesInPlace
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
bitfield -2 3.2.0 write denyoom, key 1 RW ACCESS UPDATE, traits makesHugeNumbers
  Reads, sets and increments integers of any width in a string.
  O(1) for each operation.
bitfield_ro -2 6.0.0 readonly fast, key 1 RO ACCESS
  Reads integers of any width in a string.
  O(1) for each operation.
bitop -4 2.6.0 write denyoom, key 2 OW UPDATE, keys 3 RO ACCESS, traits combinesStrings copies makesHugeNumbers isSlowWrite
  Stores the result of a bitwise operation on strings.
  O(N) for N bytes of all sources.
bitpos -3 2.8.7 readonly, key 1 RO ACCESS
  Finds the first bit of a string that is set, or the first that is not.
  O(N) for N bytes.
getbit 3 2.2.0 readonly fast, key 1 RO ACCESS
  Returns a bit value by offset.
setbit 4 2.2.0 write denyoom, key 1 RW ACCESS UPDATE, traits makesHugeNumbers writesInPlace
  Sets or clears the bit at offset of the string value. Creates the key if it doesn't exist.
  As SETRANGE.
`,
  hyperloglog: `
pfadd -2 2.8.9 write denyoom fast, key 1 RW INSERT
  Adds elements to a HyperLogLog, which is created if it is missing.
  O(1) for each element.
pfcount -2 2.8.9 readonly, keys 1 RW ACCESS, traits combinesStrings
  Estimates how many distinct elements the HyperLogLogs have together.
  O(N) for N keys.
pfmerge -2 2.8.9 write denyoom, key 1 RW ACCESS INSERT, keys 2 RO ACCESS, traits combinesStrings isSlowWrite
  Adds the elements of HyperLogLogs to the first one.
  O(N) for N keys.
`,
}
