// Planted bugs in who is let in, and who may change users.

import type { Planted } from './planted-bug.ts'

const NODES = { tests: 'test/sim/users.test.ts' }
const BROKER = { tests: 'test/unit/broker/acl/users.test.ts' }

export const userBugs: readonly Planted[] = [
  {
    name: 'late-users-judge-nobody',
    what: 'who got in while a node was cut off stays, although the password was removed before',
    edits: [
      {
        file: 'src/control/user-changes.ts',
        from: '> LATE_MS) this.#isLate = true',
        to: '> LATE_MS) this.#isLate = false',
      },
    ],
    caughtBy: NODES,
  },
  {
    name: 'empty-node-is-open',
    what: 'a node without its data directory takes itself for a new cluster, without passwords',
    edits: [
      {
        file: 'src/node/replicas.ts',
        from: 'return this.meta.map.nodes.get(options.self)?.incarnation === storage.dataDir.incarnation',
        to: 'return options.self > 0 && storage !== null',
      },
    ],
    caughtBy: NODES,
  },
  {
    name: 'author-asked-once',
    what: 'a change of users that is made again does not ask whether its author still may',
    edits: [
      {
        file: 'src/broker/commands/acl.ts',
        from: 'return context.rights.refuseAccount(account, command, words, client) ?? edit()',
        to: 'return client === "" ? context.rights.refuseAccount(account, command, words, client) ?? edit() : edit()',
      },
    ],
    caughtBy: BROKER,
  },
]
