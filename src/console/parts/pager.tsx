// Pages of a list that the API hands out by cursors.

import { useState } from 'preact/hooks'

export type Paging = {
  /** The cursor of the page that is shown; null: the first. */
  readonly cursor: string | null
  /** The number of the page, from 0. */
  readonly page: number
  forward(cursor: string): void
  back(): void
}

/** @param list names the list: when it changes, the first page is shown */
export function usePaging(list = ''): Paging {
  const [state, setState] = useState({ list, cursors: [] as readonly string[] })
  if (state.list !== list) setState({ list, cursors: [] })
  const cursors = state.list === list ? state.cursors : []
  return {
    cursor: cursors.at(-1) ?? null,
    page: cursors.length,
    forward: cursor => setState({ list, cursors: [...cursors, cursor] }),
    back: () => setState({ list, cursors: cursors.slice(0, -1) }),
  }
}

/** @param next the cursor of the next page; null: this is the last */
export function Pager({ paging, next }: { paging: Paging; next: string | null }) {
  if (paging.page === 0 && next === null) return null
  return (
    <div class="pager">
      <button type="button" disabled={paging.page === 0} onClick={paging.back}>
        Previous
      </button>
      <span>Page {paging.page + 1}</span>
      <button type="button" disabled={next === null} onClick={() => next && paging.forward(next)}>
        Next
      </button>
    </div>
  )
}
