// All commands that the broker answers itself.

import type { BrokerContext } from '../broker-context.ts'
import type { NodeCommand } from '../node-command.ts'
import { ACL_COMMAND } from './acl.ts'
import { CLIENT_COMMAND } from './client.ts'
import { CLUSTER_COMMAND } from './cluster.ts'
import { COMMAND_COMMAND } from './command.ts'
import { CONFIG_COMMAND } from './config.ts'
import { CONNECTION_COMMANDS } from './connection.ts'
import { DEBUG_COMMAND } from './debug.ts'
import { commandsOf } from './define.ts'
import { FUNCTION_COMMAND } from './function.ts'
import { info } from './info.ts'
import { LATENCY_COMMAND } from './latency.ts'
import { MEMORY_COMMAND } from './memory.ts'
import { PERSISTENCE_COMMANDS } from './persistence.ts'
import { PUBSUB_COMMANDS } from './pubsub.ts'
import { SCRIPTING_COMMANDS } from './scripting.ts'
import { SENTINEL_COMMAND } from './sentinel.ts'
import { SERVER_COMMANDS } from './server.ts'
import { SLOTCAST_COMMAND } from './slotcast.ts'
import { SLOWLOG_COMMAND } from './slowlog.ts'
import { TRANSACTION_COMMANDS } from './transactions.ts'
import { WAITING_COMMANDS } from './waiting.ts'

export const NODE_COMMANDS: readonly NodeCommand[] = commandsOf<BrokerContext>({
  ...CONNECTION_COMMANDS,
  ...SERVER_COMMANDS,
  ...WAITING_COMMANDS,
  ...PUBSUB_COMMANDS,
  ...PERSISTENCE_COMMANDS,
  ...SCRIPTING_COMMANDS,
  function: FUNCTION_COMMAND,
  acl: ACL_COMMAND,
  ...TRANSACTION_COMMANDS,
  client: CLIENT_COMMAND,
  cluster: CLUSTER_COMMAND,
  command: COMMAND_COMMAND,
  config: CONFIG_COMMAND,
  debug: DEBUG_COMMAND,
  info,
  latency: LATENCY_COMMAND,
  memory: MEMORY_COMMAND,
  sentinel: SENTINEL_COMMAND,
  slotcast: SLOTCAST_COMMAND,
  slowlog: SLOWLOG_COMMAND,
})
