// A broker that runs scripts, with clients whose replies are plain values.

import { LEVELS } from '../../../../src/base/level.ts'
import { CALL } from '../../../support/scripts.ts'
import { plain } from '../../machine/run.ts'
import { Rig, type RigClient, type RigSettings } from '../rig.ts'

export type Caller = {
  readonly client: RigClient
  ask(...words: string[]): unknown
  /** Calls a command from a script whose only key is `key`. */
  call(key: string, ...words: string[]): unknown
  /** All replies so far. */
  heard(): unknown[]
}

export class ScriptRig extends Rig {
  constructor(settings: RigSettings = {}) {
    super({ level: LEVELS.max, ...settings })
  }

  /** @param rules those of a new user `app`; absent: the default user */
  caller(...rules: string[]): Caller {
    const client = this.client()
    const ask = (...words: string[]) => {
      const reply = client.ask(...words)
      this.broker.flush()
      return plain(reply)
    }
    if (rules.length > 0) {
      this.client().send('ACL', 'SETUSER', 'app', 'reset', 'on', 'nopass', ...rules)
      this.broker.flush()
      ask('AUTH', 'app', 'any')
    }
    return {
      client,
      ask,
      call: (key, ...words) => ask('EVAL', CALL, '1', key, ...words),
      heard: () => client.answers.map(({ reply }) => plain(reply)),
    }
  }

  /** Lets a manual shard and the sessions go on until nothing is left. */
  settle(id = 1): void {
    do {
      this.shard(id).run()
      this.broker.flush()
    } while (this.shard(id).queue.length > 0)
  }
}
