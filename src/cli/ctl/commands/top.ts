// `slotcast ctl top`: asks for a frame again and again, and shows the newest.

import { OperationalError } from '../../../base/errors.ts'
import { AdminServiceService as admin } from '../../../gen/slotcast/v1/admin_service.ts'
import { AnyNode, isTransient } from '../any-node.ts'
import { CALL_MS, call, isNotServed } from '../calls.ts'
import type { ControlCommand, ControlFlags } from '../flags.ts'
import { refuse, show } from '../output/output.ts'
import { Screen, type Size } from '../output/screen.ts'
import { parseName } from '../shell-words.ts'
import { parseMs } from '../values.ts'
import { FINDINGS_SHOWN, type Frame, frameFacts, frameLines } from './top-frame.ts'

const INTERVAL_MIN_MS = 100
const INTERVAL_MAX_MS = 3_600_000
/** After so long without an answer, the screen says that its figures are old. */
const STALE_AFTER_MS = 2_000
const QUEUES_MAX = 1_000
const WITHOUT_TERMINAL: Size = { columns: Number.POSITIVE_INFINITY, rows: Number.POSITIVE_INFINITY }
const QUEUES_WITHOUT_TERMINAL = 20

const SORT_BY_KEY: Readonly<Record<string, string>> = {
  n: 'name',
  l: 'length',
  r: 'rate',
  b: 'bytes',
  g: 'lag',
}
const KEYS = 'Sort: n name, l length, r rate, b bytes, g lag.  q quits.'

export const TOP_COMMANDS: Readonly<Record<string, ControlCommand>> = { top }

async function top(flags: ControlFlags, [pattern = '']: string[]): Promise<void> {
  const intervalMs = parseMs('--interval', flags.interval ?? '2s')
  if (intervalMs < INTERVAL_MIN_MS || intervalMs > INTERVAL_MAX_MS)
    refuse('--interval must be from 100ms to 1h')
  const match = parseName(pattern)
  const isLive = process.stdout.isTTY && !flags.json && process.env['TERM'] !== 'dumb'
  const cluster = await AnyNode.at(flags.address)
  const ask = (sort: string, timeoutMs?: number): Promise<Frame> => {
    const count = isLive ? Math.min(Screen.size.rows, QUEUES_MAX) : QUEUES_WITHOUT_TERMINAL
    return cluster.run(address => frameAt(address, match, sort, count), timeoutMs)
  }
  const first = await ask(flags.sort ?? 'rate')
  if (isLive) await live(first, intervalMs, sort => ask(sort, STALE_AFTER_MS))
  else
    show(flags, frameFacts(first, flags.invocation), () =>
      frameLines(first, WITHOUT_TERMINAL).join('\n'),
    )
}

async function frameAt(
  address: string,
  match: Buffer,
  sort: string,
  count: number,
): Promise<Frame> {
  const [overview, page, groups, health] = await Promise.all([
    call(address, admin.getOverview, {}, CALL_MS),
    call(address, admin.listQueues, { match, type: '', sort, count, after: '', keys: [] }, CALL_MS),
    call(address, admin.listFindings, { count: FINDINGS_SHOWN }, CALL_MS),
    call(address, admin.getHealth, {}, CALL_MS).catch((error: unknown) => {
      if (isNotServed(error)) return null
      throw error
    }),
  ])
  return { at: new Date(), address, sort, overview, page, groups, health }
}

/** Ends with the process, or with a refusal such as that of a changed password. */
async function live(
  first: Frame,
  intervalMs: number,
  ask: (sort: string) => Promise<Frame>,
): Promise<never> {
  let frame = first
  let { sort } = first
  let trouble: string | null = null
  let wake = (): void => {}
  const screen = new Screen(
    size => [
      trouble === null ? KEYS : `These figures are out of date. ${trouble}`,
      ...frameLines(frame, { ...size, rows: size.rows - 1 }),
    ],
    key => {
      if (!Object.hasOwn(SORT_BY_KEY, key)) return
      sort = SORT_BY_KEY[key] as string
      wake()
    },
  )
  for (;;) {
    if (sort === frame.sort || trouble !== null)
      await new Promise<void>(resolve => {
        const timer = setTimeout(resolve, intervalMs)
        wake = () => {
          clearTimeout(timer)
          resolve()
        }
      })
    try {
      frame = await ask(sort)
      trouble = null
    } catch (error) {
      if (!(error instanceof OperationalError && isTransient(error))) {
        screen.leave()
        process.stdin.pause()
        throw error
      }
      trouble = error.message
    }
    screen.draw()
  }
}
