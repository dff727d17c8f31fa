// What a machine without a broker needs to apply the scripts of a log.

import { COMMANDS } from '../../machine/commands/table.ts'
import { LuaEngine } from '../../machine/lua/engine.ts'
import type { LuaPort } from '../../machine/lua/port.ts'
import { LongRuns } from '../../machine/scripts/long-runs.ts'
import type { ScriptPorts } from '../../machine/scripts/ports.ts'
import { NODE_COMMANDS } from '../commands/table.ts'
import { CommandIndex } from '../dispatch/command-index.ts'
import { RulesReader } from './caller-rights.ts'

export function replayPorts(lua: LuaPort): ScriptPorts {
  const rules = new RulesReader(new CommandIndex(COMMANDS, NODE_COMMANDS))
  return {
    engine: new LuaEngine(lua),
    longRuns: new LongRuns(),
    rightsOf: text => rules.rightsOf(text),
    audience: null,
  }
}
