// Divides the free places of a worker among the partitions of a queue, so that those which have the fewest get them.

export type Claim = {
  /** The places that it has already. */
  readonly has: number
  /** It can use so many more. */
  readonly wants: number
}

/**
 * @param claims an earlier one wins a tie
 * @returns the share of each; null: there are more places than all claims want
 */
export function fairShares(claims: readonly Claim[], places: number): number[] | null {
  const shareAt = ({ has, wants }: Claim, level: number): number =>
    Math.max(0, Math.min(wants, level - has))
  const sumAt = (level: number): number =>
    claims.reduce((sum, claim) => sum + shareAt(claim, level), 0)
  let level = 0
  let tooHigh = claims.reduce((most, { has }) => Math.max(most, has), 0) + places + 1
  if (sumAt(tooHigh) < places) return null
  while (tooHigh - level > 1) {
    const middle = Math.floor((level + tooHigh) / 2)
    if (sumAt(middle) <= places) level = middle
    else tooHigh = middle
  }
  let rest = places - sumAt(level)
  return claims.map(claim => {
    const share = shareAt(claim, level)
    if (rest === 0 || shareAt(claim, level + 1) === share) return share
    rest -= 1
    return share + 1
  })
}
