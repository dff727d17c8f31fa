// Planted bugs in changes of members, and in levels.

import type { Planted } from './planted-bug.ts'

const flags = ['--operator']

export const memberBugs: readonly Planted[] = [
  {
    name: 'id-used-twice',
    what: 'a replica that returns to a node gets its old id',
    edits: [
      { file: 'src/topology/shard-rules.ts', from: 'id === META_SHARD ? 0 : lastChange', to: '0' },
    ],
    caughtBy: { tests: 'test/sim/members.test.ts' },
  },
  {
    name: 'present-as-founders',
    what: "a replica replays its log from the map's present members",
    edits: [
      {
        file: 'src/node/replicas.ts',
        from: 'machine, shard.founders)',
        to: 'machine, shard.members)',
      },
    ],
    caughtBy: { tests: 'test/sim/members.test.ts' },
  },
  {
    name: 'learner-from-nothing',
    what: 'a new replica begins without members',
    edits: [
      {
        file: 'src/node/replicas.ts',
        from: 'machine, shard.founders)',
        to: 'machine, shard.founders.voters.includes(id) ? shard.founders : { voters: [], learners: [] })',
      },
    ],
    caughtBy: { seeds: '1..100', flags, likely: 381 },
  },
  {
    name: 'old-snapshot-to-learner',
    what: 'no snapshot is taken for a learner that the last one does not know',
    edits: [
      {
        file: 'src/raft/replication.ts',
        from: 'core.confWithoutSnapshot = core.tracker.conf',
        to: '',
      },
    ],
    caughtBy: { tests: 'test/sim/operator-regressions.test.ts' },
  },
  {
    name: 'blind-voter',
    what: 'a learner becomes a voter before it has caught up',
    edits: [{ file: 'src/replica/membership.ts', from: '!added.every(has) || ', to: '' }],
    caughtBy: { tests: 'test/sim/operator-regressions.test.ts' },
  },
  {
    name: 'blind-successor',
    what: 'a leader that is removed hands over to any voter, also to an unfit one or one in maintenance',
    edits: [
      {
        file: 'src/replica/membership.ts',
        from: 'this.#ports.rank(eligible.map(nodeOf))',
        to: 'eligible.map(nodeOf)',
      },
    ],
    caughtBy: { tests: 'test/sim/members.test.ts' },
  },
  {
    name: 'live-voter-first',
    what: 'a live voter is removed while another is dead',
    edits: [{ file: 'src/replica/membership.ts', from: 'isMoving || isLiveFirst', to: 'isMoving' }],
    caughtBy: { tests: 'test/sim/members.test.ts' },
  },
  {
    name: 'count-the-living',
    what: 'the number of replicas follows the nodes that are up',
    edits: [
      {
        file: 'src/topology/steps/voter-steps.ts',
        from: 'const wanted = wantedVoters(map, shard)',
        to: 'const wanted = Math.min(wantedVoters(map, shard), map.nodes.size - situation.view.silent.size)',
      },
    ],
    caughtBy: { tests: 'test/sim/placement.test.ts' },
  },
  {
    name: 'forget-before-drain',
    what: 'a node is removed while a shard is adding a replica on it',
    edits: [
      {
        file: 'src/topology/node-rules.ts',
        from: 'usesNode(shard, id))',
        to: 'shard.voters.includes(id))',
      },
    ],
    caughtBy: { tests: 'test/unit/topology/meta-commands.test.ts' },
  },
  {
    name: 'removed-node-welcome',
    what: 'peers accept a node that was removed',
    edits: [
      {
        file: 'src/transport/hello.ts',
        from: 'if (roster.isRemoved(node)) return removalOf(node)',
        to: 'if (roster.isRemoved(node) || hello.removed) return null',
      },
    ],
    caughtBy: { tests: 'test/sim/joining.test.ts' },
  },
  {
    name: 'effect-without-level',
    what: 'this build applies an entry of level 1 otherwise than the earlier build',
    edits: [
      {
        file: 'src/machine/entry-applier.ts',
        from: 'at.prng.seed(this.runner.digest ^ Math.imul(index, SPREAD))',
        to: 'at.prng.seed(this.runner.digest)',
      },
    ],
    caughtBy: { tests: 'test/sim/whole-cluster.test.ts' },
  },
]
