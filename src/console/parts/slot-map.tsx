// The 16,384 slots as a bar, coloured by the node that leads them.

import type { SlotOwner, SlotRange } from '../../api/schemas/cluster.ts'
import { rangesText, SLOTS } from '../text/slots.ts'

/** As many as the style sheet has. */
const COLOURS = 8
/** A narrower range has no room for a label. */
const LABELLED_SLOTS_MIN = 1_200

const colourOf = (node: string): string => `node-${(Number(node.slice(1)) - 1) % COLOURS}`

/** A node's name with its colour. */
export function NodeName({ of }: { of: string }) {
  return (
    <>
      <span class={`dot ${colourOf(of)}`} />
      {of}
    </>
  )
}

type Props = { slots: readonly SlotOwner[]; moving?: readonly SlotRange[] }

export function SlotMap({ slots, moving = [] }: Props) {
  const placeOf = ({ first, last }: SlotRange) => ({
    left: `${(100 * first) / SLOTS}%`,
    width: `${(100 * (last - first + 1)) / SLOTS}%`,
  })
  const describe = ({ range, shardId, leaderNodeId }: SlotOwner) =>
    `Slots ${rangesText([range])}: shard ${shardId}, ${leaderNodeId ? `led by ${leaderNodeId}` : 'no leader'}`
  return (
    <div>
      <div class="slots" role="img" aria-label={slots.map(describe).join('. ')}>
        {slots.map(owner => (
          <span
            key={owner.range.first}
            class={owner.leaderNodeId ? colourOf(owner.leaderNodeId) : 'leaderless'}
            style={placeOf(owner.range)}
            title={describe(owner)}
          >
            {owner.range.last - owner.range.first >= LABELLED_SLOTS_MIN &&
              (owner.leaderNodeId || 'no leader')}
          </span>
        ))}
        {moving.map(range => (
          <span
            key={`m${range.first}`}
            class="moving"
            style={placeOf(range)}
            title="These slots are moving"
          />
        ))}
      </div>
      <div class="scale">
        <small>slot 0</small>
        <small>{SLOTS - 1}</small>
      </div>
    </div>
  )
}
