// Reads the data of all nodes (broker/export/export-command.ts) into one RDB file.
//
// Each node cuts the shards that it leads, and names the slots that they own at that moment. The cuts are used only if
// each wanted slot is in exactly one of them. That fails while a slot changes its shard or a shard its leader, and then
// all are cut again. Once made, a cut stays right whatever happens to the cluster.

import { randomUUID } from 'node:crypto'
import { setImmediate as turn } from 'node:timers/promises'
import { OperationalError } from '../../base/errors.ts'
import type { Ranges } from '../../base/slot-ownership.ts'
import { addressOf } from '../../client/routes/slot-cache.ts'
import type { Reply } from '../../gen/slotcast/v1/reply.ts'
import type { RdbFileWriter } from '../../machine/export/rdb-file.ts'
import type { DraftFile } from '../../system/draft-file.ts'
import { attempts, retryClock } from '../../system/retry.ts'
import { intersect, rangesText, subtract } from '../../topology/slot-ranges.ts'
import { isTransient } from '../ctl/any-node.ts'
import { asOperational, executeAt, topologyOf } from '../ctl/calls.ts'
import { type ExportOptions, type ExportOutcome, writeRdb } from './rdb-output.ts'

/** For how long the cuts are tried. An election takes much less, and so does the end of a move. */
const CUT_MS_MAX = 30_000
const RETRY_MS = 200
/** Far below the minute after which a node ends a silent export. */
const KEEP_MS = 10_000
/** A node that ends while it is read costs one. */
const ATTEMPTS_MAX = 3
const RANGES_SHOWN = 5

type NodeCut = { readonly address: string; readonly ranges: Ranges }

/** A node has failed while it was read. */
class Interrupted extends OperationalError {}

function rangesOf({ kind }: Reply): Ranges {
  const items = kind?.$case === 'array' ? kind.value.items : []
  const slots = items.map(item => (item.kind?.$case === 'integer' ? Number(item.kind.value) : 0))
  return slots.flatMap((first, i) => (i % 2 === 0 ? [{ first, last: slots[i + 1] ?? 0 }] : []))
}

/** Why `cuts` do not have each of `slots` once, or null. */
export function flawOfCuts(cuts: readonly NodeCut[], slots: Ranges): string | null {
  let missing = slots
  for (const range of cuts.flatMap(({ ranges }) =>
    ranges.flatMap(one => intersect([one], slots)),
  )) {
    const twice = subtract([range], missing)
    if (twice.length > 0) return `the slots ${rangesText(twice, RANGES_SHOWN)} keep moving`
    missing = subtract(missing, [range])
  }
  if (missing.length === 0) return null
  return `the slots ${rangesText(missing, RANGES_SHOWN)} have no leader that answers, or keep moving`
}

class ClusterExport {
  readonly #id = randomUUID()
  readonly #options: ExportOptions
  #addresses: readonly string[] = []
  /** The nodes that have this export now. */
  #open: readonly string[] = []

  constructor(options: ExportOptions) {
    this.#options = options
  }

  async run(seed: string): Promise<ExportOutcome> {
    await this.#findNodes(seed)
    const keeping = setInterval(() => void this.#tell('KEEP'), KEEP_MS)
    try {
      for (let attempt = 1; ; attempt += 1) {
        try {
          return await this.#attempt()
        } catch (error) {
          if (!(error instanceof Interrupted) || attempt === ATTEMPTS_MAX) throw error
          this.#options.onRetry?.(error.message)
        }
      }
    } finally {
      clearInterval(keeping)
      await this.#tell('END')
    }
  }

  /** `asked` stands for its node, since the address in the map may not be reachable from here. */
  async #findNodes(asked: string): Promise<void> {
    const { nodes, nodeId } = await topologyOf(asked)
    const others = nodes.filter(node => node.nodeId !== nodeId)
    this.#addresses = [asked, ...others.map(({ grpc }) => addressOf(grpc))]
  }

  #ask(address: string, step: string, ...more: readonly string[]): Promise<Reply> {
    return executeAt(address, ['SLOTCAST', 'EXPORT', step, this.#id, ...more])
  }

  async #tell(step: 'KEEP' | 'END'): Promise<void> {
    await Promise.allSettled(this.#open.map(address => this.#ask(address, step)))
  }

  #attempt(): Promise<ExportOutcome> {
    const { slots } = this.#options
    return writeRdb(this.#options, async (file, draft) => {
      for (const { address, ranges } of await this.#cutAll())
        if (intersect(ranges, slots).length > 0) await this.#read(address, file, draft)
    })
  }

  async #cutAll(): Promise<readonly NodeCut[]> {
    const { cutMsMax: deadlineMs = CUT_MS_MAX, signal } = this.#options
    let why = ''
    for await (const attempt of attempts(retryClock, { deadlineMs, pauseMs: RETRY_MS, signal })) {
      // A node that has joined meanwhile may lead the missing slots.
      const [known] = this.#open
      if (attempt > 1 && known !== undefined) await this.#findNodes(known).catch(() => {})
      const faults: OperationalError[] = []
      const cuts: NodeCut[] = []
      const begin = async (address: string): Promise<void> => {
        try {
          cuts.push({ address, ranges: rangesOf(await this.#ask(address, 'BEGIN')) })
        } catch (error) {
          faults.push(asOperational(address, error))
        }
      }
      await Promise.all(this.#addresses.map(begin))
      this.#open = cuts.map(({ address }) => address)
      const flaw = flawOfCuts(cuts, this.#options.slots)
      if (flaw === null) return cuts
      const refusal = faults.find(isRefusal)
      if (refusal !== undefined) throw refusal
      why = [flaw, ...faults.map(e => e.message)].join('\n  ')
    }
    throw new OperationalError('PEER', why)
  }

  async #read(address: string, file: RdbFileWriter, draft: DraftFile): Promise<void> {
    const { nodes } = file
    for (let offset = 0; file.nodes === nodes;) {
      const { kind } = await this.#ask(address, 'READ', String(offset)).catch((error: unknown) => {
        const { message } = asOperational(address, error)
        // Another attempt would come to the same block.
        const Failure = message.includes('DATALOSS') ? OperationalError : Interrupted
        throw new Failure('PEER', message, error)
      })
      const chunk = kind?.$case === 'bulk' ? kind.value : Buffer.alloc(0)
      if (chunk.length === 0) throw new Interrupted('PEER', `${address}: its data ends too early`)
      this.#options.signal?.throwIfAborted()
      offset += chunk.length
      for (const piece of file.write(chunk)) {
        draft.write(piece)
        // A large value takes long, and the nodes must hear from this process meanwhile.
        await turn()
      }
    }
    await this.#ask(address, 'END').catch(() => {})
  }
}

/** Whether asking again is of no use. */
function isRefusal(error: OperationalError): boolean {
  return (
    !isTransient(error) || String((error.cause as Error | undefined)?.message).startsWith('ERR ')
  )
}

/**
 * Writes the file, unless it would lack something and `isLossy` is false. `connectAs` must have been called.
 *
 * @param seed gRPC address of a node
 * @throws OperationalError
 */
export function exportCluster(seed: string, options: ExportOptions): Promise<ExportOutcome> {
  return new ClusterExport(options).run(seed)
}
