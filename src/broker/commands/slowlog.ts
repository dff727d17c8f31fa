// SLOWLOG: commands whose execution took too long (stats/work-meter.ts).

import { parseInteger } from '../../machine/integers.ts'
import { array, fail, integer, OK, type Reply, text } from '../../machine/replies/reply.ts'
import { badSubcommand, nameReply } from '../../machine/stream/commands/group-lookup.ts'
import type { RunCommand } from '../node-command.ts'
import type { SlowEntry } from '../stats/slow-log.ts'
import { container } from './define.ts'

const COUNT_DEFAULT = 10
const badCount = fail('ERR count should be greater than or equal to -1')

function entryReply({ id, at, micros, args, client, clientName }: SlowEntry): Reply {
  return array([
    integer(id),
    integer(at),
    integer(micros),
    array(args.map(nameReply)),
    text(client),
    nameReply(clientName),
  ])
}

const get: RunCommand = (context, _session, argv) => {
  const { slowLog } = context.meter
  let count = COUNT_DEFAULT
  if (argv.count > 3) return badSubcommand('SLOWLOG', argv.latin1(1))
  if (argv.count === 3) {
    const asked = parseInteger(argv, 2)
    if (asked === null || asked < -1) return badCount
    count = asked === -1 ? slowLog.length : Math.min(Number(asked), slowLog.length)
  }
  return array(slowLog.newest(count).map(entryReply))
}

export const SLOWLOG_COMMAND = container('slowlog', {
  get,
  len: context => integer(context.meter.slowLog.length),
  reset: context => {
    context.meter.slowLog.reset()
    return OK
  },
})
