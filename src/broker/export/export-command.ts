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
import { type ExportContext, LOAD_PAUSE_MS, NodeExport } from './node-export.ts'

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

/** @returns null: blocks are being loaded */
function read(open: NodeExport, offset: unknown): Reply | null {
  if (open.closed) return open.failure ?? unknown
  if (offset !== open.offset) return fail(`ERR the export is at offset ${open.offset}`)
  const bytes = open.next(READ_BYTES)
  return bytes === null ? open.failure : bulk(bytes)
}

function readLater(
  { ports: { clock } }: ExportContext,
  session: Session,
  position: number,
  attempt: () => Reply | null,
): typeof LATER {
  const again = (): void => {
    if (session.closed) return
    try {
      const reply = attempt()
      if (reply === null) clock.after(LOAD_PAUSE_MS, again)
      else session.answer(position, reply)
    } catch (error) {
      session.answer(position, session.fault(error))
    }
  }
  session.markWait(position, null)
  clock.after(LOAD_PAUSE_MS, again)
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
  current.hear()
  if (step === 'READ') {
    const offset = parseInteger(argv, 4)
    return (
      read(current, offset) ?? readLater(context, session, position, () => read(current, offset))
    )
  }
  if (step === 'END') current.end()
  return OK
}
