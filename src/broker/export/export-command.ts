// SLOTCAST EXPORT: how `slotcast export` reads the frames of a node (machine/export/export-frames.ts).
//
//   BEGIN id         cuts the shards that the node leads, and returns their slots as `first, last` in turn
//   READ id offset   returns the next bytes; none at the end
//   KEEP id          the client is still there
//   END id

import { isError } from '../../machine/command.ts'
import { parseInteger } from '../../machine/integers.ts'
import {
  array,
  bulk,
  fail,
  integer,
  OK,
  type Reply,
  syntaxError,
} from '../../machine/replies/reply.ts'
import { LATER, type RunCommand } from '../node-command.ts'
import type { Session } from '../sessions/session.ts'
import { type ExportContext, NodeExport } from './node-export.ts'

const ID_BYTES_MAX = 64
const READ_BYTES = 512 * 1024

const unknown = fail(
  'ERR this node has no such export: it was silent, the memory became full, or the node has restarted',
)

function begin(
  context: ExportContext,
  session: Session,
  id: string,
  position: number,
): Reply | typeof LATER {
  let isAnswered = false
  const answer = (reply: Reply): void => {
    if (!isAnswered) session.answer(position, reply)
    isAnswered = true
  }
  const open: NodeExport | Reply = NodeExport.open(context, {
    id,
    takesFenced: false,
    isGone: () => false,
    began() {
      const { ranges } = open as NodeExport
      answer(array(ranges.flatMap(({ first, last }) => [integer(first), integer(last)])))
    },
    failed: answer,
  })
  if (isError(open)) return open
  context.ports.logger.info({ client: session.address }, 'an export begins')
  session.markWait(position, null)
  context.ports.clock.soon(() => (open as NodeExport).cut())
  return LATER
}

export const runExport: RunCommand<ExportContext> = (context, session, argv, position) => {
  const step = argv.upper(2)
  if (argv.count !== (step === 'READ' ? 5 : 4) || argv.length(3) > ID_BYTES_MAX) return syntaxError
  const id = argv.latin1(3)
  if (step === 'BEGIN') return begin(context, session, id, position)
  if (!['READ', 'KEEP', 'END'].includes(step)) return syntaxError
  const { current } = context.exports
  if (current?.client.id !== id) return step === 'END' ? OK : unknown
  if (step === 'READ')
    return parseInteger(argv, 4) === current.offset
      ? bulk(current.next(READ_BYTES))
      : fail(`ERR the export is at offset ${current.offset}`)
  if (step === 'KEEP') current.hear()
  else current.end()
  return OK
}
