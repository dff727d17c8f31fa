// Where the next read of the outbox begins.
//
// A row gets its position before its transaction commits, so it may appear behind rows that were read already. Each
// read therefore leaves its snapshot here, and the next one goes back to the lowest position of the transactions that
// have ended since. Reading from the start each time would be simpler, but while any old transaction is open, such a
// read passes over every row that has been deleted since that transaction began.

export const ROWS_MAX = 4_096
/** A read asks for at most so many times the rows of a read that was cut short, which spares PostgreSQL large rows. */
const GROWTH = 4
const LOWEST_POSITION = -(2n ** 63n)

export class Cursor {
  /** How many rows the next read asks for. */
  count = ROWS_MAX
  /** The rows from this position on may be unread. Null: all rows of the snapshots were read. */
  #from: bigint | null = LOWEST_POSITION
  #snapshots: readonly string[] = []
  #server = ''

  /** Whether the last read has left no row behind. */
  get isCaughtUp(): boolean {
    return this.#from === null
  }

  /** Makes the next read begin at the first row. */
  rewind(): void {
    this.#from = LOWEST_POSITION
    this.#snapshots = []
  }

  /** Makes the next read begin at `position`, or before it. */
  include(position: bigint): void {
    if (this.#from === null || position < this.#from) this.#from = position
  }

  /** Makes the next read also cover the rows that `other` has not read. */
  join(other: Cursor): void {
    if (other.#from !== null) this.include(other.#from)
    this.#snapshots = [...this.#snapshots, ...other.#snapshots]
    if (other.#server !== this.#server) this.rewind()
  }

  /** An expression for the position at which a read of `table` begins. */
  startIn(table: string): string {
    const newcomers = this.#snapshots.flatMap(snapshot => {
      const last = `'${snapshot}'::pg_snapshot`
      return [
        `= ANY (ARRAY(SELECT x FROM pg_snapshot_xip(${last}) x WHERE pg_visible_in_snapshot(x, pg_current_snapshot())))`,
        `>= pg_snapshot_xmax(${last}) AND transaction_id < pg_snapshot_xmax(pg_current_snapshot())`,
        // The sum keeps the planner from walking the primary key.
      ].map(test => `(SELECT min(position + 0) FROM ${table} WHERE transaction_id ${test})`)
    })
    return `least(${[...(this.#from === null ? [] : [`'${this.#from}'::bigint`]), ...newcomers]})`
  }

  /**
   * Moves behind the rows of a read.
   *
   * @param cut null: the read has left no row behind
   * @returns false: the server is another one or has gone back in time, so the read may have missed rows
   */
  advance(
    server: string,
    snapshot: string,
    cut: { readonly rows: number; readonly last: string } | null,
  ): boolean {
    const isFromStart = this.#from === LOWEST_POSITION
    const continues =
      server === this.#server && this.#snapshots.every(last => xmaxOf(last) <= xmaxOf(snapshot))
    this.#server = server
    if (!isFromStart && !continues) {
      this.rewind()
      return false
    }
    this.#from = cut === null ? null : BigInt(cut.last) + 1n
    this.#snapshots = [snapshot.replace(/[^\d:,]/g, '')]
    this.count = cut === null ? ROWS_MAX : Math.min(GROWTH * cut.rows, ROWS_MAX)
    return true
  }
}

function xmaxOf(snapshot: string): bigint {
  return BigInt(snapshot.split(':')[1] ?? 0)
}
