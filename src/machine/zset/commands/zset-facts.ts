// The facts of the commands on sorted sets, in the format of facts-table.ts.

const ONE = 'O(log(N)) for a sorted set of N members.'
const RANGE = 'O(log(N)+M) for a sorted set of N members, of which M are in the result.'
const UNION = 'O(N*log(N)) where N is the number of members of all sets together.'
const FILTER =
  'O(N*K+M*log(M)) for K sets, N members in the set that is visited, and M in the result.'
const POP = 'O(K+M) for K keys and M members in the result.'

export const ZSET_FACTS = `
bzmpop -5 7.0.0 write blocking movablekeys, counted 2 RW ACCESS DELETE
  Removes and returns the lowest or highest members of the first sorted set among the keys. Waits if there is none.
  ${POP}
bzpopmax -3 5.0.0 write blocking fast, keys-but-last 1 RW ACCESS DELETE
  Removes and returns the highest member of the first sorted set among the keys. Waits if there is none.
  ${POP}
bzpopmin -3 5.0.0 write blocking fast, keys-but-last 1 RW ACCESS DELETE
  Removes and returns the lowest member of the first sorted set among the keys. Waits if there is none.
  ${POP}
zadd -4 1.2.0 write denyoom fast, key 1 RW UPDATE
  Adds members to a sorted set, or changes their scores. Creates the key if it doesn't exist.
  O(log(N)) for each given member, in a sorted set of N members.
zcard 2 1.2.0 readonly fast, key 1 RO
  Returns the number of members of a sorted set.
zcount 4 2.0.0 readonly fast, key 1 RO ACCESS
  Returns the number of members whose scores are in a range.
  ${ONE}
zdiff -3 6.2.0 readonly movablekeys, counted 1 RO ACCESS
  Returns the members of the first sorted set that are in none of the others.
  ${FILTER}
zdiffstore -4 6.2.0 write denyoom movablekeys, key 1 OW UPDATE, counted 2 RO ACCESS
  Stores the members of the first sorted set that are in none of the others.
  ${FILTER}
zincrby 4 1.2.0 write denyoom fast, key 1 RW ACCESS UPDATE
  Adds a number to the score of a member. Creates the member and the key if they don't exist.
  ${ONE}
zinter -3 6.2.0 readonly movablekeys, counted 1 RO ACCESS
  Returns the members that all sorted sets have.
  ${FILTER}
zintercard -3 7.0.0 readonly movablekeys, counted 1 RO ACCESS
  Returns the number of members that all sorted sets have.
  O(N*K) for K sets, of which the smallest has N members.
zinterstore -4 2.0.0 write denyoom movablekeys, key 1 OW UPDATE, counted 2 RO ACCESS
  Stores the members that all sorted sets have.
  ${FILTER}
zlexcount 4 2.8.9 readonly fast, key 1 RO ACCESS
  Returns the number of members in a lexicographical range.
  ${ONE}
zmpop -4 7.0.0 write movablekeys, counted 1 RW ACCESS DELETE
  Removes and returns the lowest or highest members of the first sorted set among the keys.
  ${POP}
zmscore -3 6.2.0 readonly fast, key 1 RO ACCESS
  Returns the scores of members.
  O(1) for each given member.
zpopmax -2 5.0.0 write fast, key 1 RW ACCESS DELETE
  Removes and returns the members with the highest scores. Deletes the key with its last member.
  O(M) for M members in the result.
zpopmin -2 5.0.0 write fast, key 1 RW ACCESS DELETE
  Removes and returns the members with the lowest scores. Deletes the key with its last member.
  O(M) for M members in the result.
zrandmember -2 6.2.0 readonly, key 1 RO ACCESS, tips nondeterministic_output
  Returns random members of a sorted set.
  O(M) for M members in the result.
zrange -4 1.2.0 readonly, key 1 RO ACCESS
  Returns the members in a range of ranks, of scores, or in a lexicographical range.
  ${RANGE}
zrangebylex -4 2.8.9 readonly, key 1 RO ACCESS
  Returns the members in a lexicographical range.
  ${RANGE}
zrangebyscore -4 1.0.5 readonly, key 1 RO ACCESS
  Returns the members whose scores are in a range.
  ${RANGE}
zrangestore -5 6.2.0 write denyoom, key 1 OW UPDATE, key 2 RO ACCESS
  Stores a range of a sorted set under another key.
  ${RANGE}
zrank -3 2.0.0 readonly fast, key 1 RO ACCESS
  Returns the rank of a member, from 0 for the lowest score.
  ${ONE}
zrem -3 1.2.0 write fast, key 1 RW DELETE
  Removes members from a sorted set. Deletes the key with its last member.
  O(log(N)) for each given member, in a sorted set of N members.
zremrangebylex 4 2.8.9 write, key 1 RW DELETE
  Removes the members in a lexicographical range. Deletes the key with its last member.
  ${RANGE}
zremrangebyrank 4 2.0.0 write, key 1 RW DELETE
  Removes the members in a range of ranks. Deletes the key with its last member.
  ${RANGE}
zremrangebyscore 4 1.2.0 write, key 1 RW DELETE
  Removes the members whose scores are in a range. Deletes the key with its last member.
  ${RANGE}
zrevrange -4 1.2.0 readonly, key 1 RO ACCESS
  Returns the members in a range of ranks, the highest first.
  ${RANGE}
zrevrangebylex -4 2.8.9 readonly, key 1 RO ACCESS
  Returns the members in a lexicographical range, the highest first.
  ${RANGE}
zrevrangebyscore -4 2.2.0 readonly, key 1 RO ACCESS
  Returns the members whose scores are in a range, the highest first.
  ${RANGE}
zrevrank -3 2.0.0 readonly fast, key 1 RO ACCESS
  Returns the rank of a member, from 0 for the highest score.
  ${ONE}
zscan -3 2.8.0 readonly, key 1 RO ACCESS, tips nondeterministic_output
  Iterates over the members of a sorted set and their scores.
  O(1) for every call. O(N) for a complete iteration over N members.
zscore 3 1.2.0 readonly fast, key 1 RO ACCESS
  Returns the score of a member.
zunion -3 6.2.0 readonly movablekeys, counted 1 RO ACCESS
  Returns the members that any of the sorted sets has.
  ${UNION}
zunionstore -4 2.0.0 write denyoom movablekeys, key 1 OW UPDATE, counted 2 RO ACCESS
  Stores the members that any of the sorted sets has.
  ${UNION}
`
