// What Slotcast knows of the commands on lists. commands/command-info.ts explains the format.
//
// Unlike in Redis, commands that move elements between lists have no `denyoom`: workers drain queues with them, and
// they add no data.

export const LIST_INFO = {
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
lrange 4 1.0.0 readonly, key 1 RO ACCESS, traits replyShowsWork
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
}
