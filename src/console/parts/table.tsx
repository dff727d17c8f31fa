// A table. Rows have keys, so that focus and selection stay when the data changes.

import type { ComponentChildren } from 'preact'

export type Column<Row> = {
  readonly title: string
  readonly cell: (row: Row) => ComponentChildren
  /** `figure`: aligned right. `fill`: takes the room that is left, and is cut there. `tools`: has no visible title. */
  readonly kind?: 'figure' | 'fill' | 'tools'
  /** Narrow screens leave the column out. */
  readonly isMinor?: boolean
  /** Explains the title. */
  readonly hint?: string
  /** Replaces the title in the head. */
  readonly head?: ComponentChildren
}

type Props<Row> = {
  columns: readonly (Column<Row> | false)[]
  rows: readonly Row[]
  keyOf: (row: Row) => string | number
  /** Shown if there are no rows. */
  empty?: ComponentChildren
  /** The title of the column by which the rows are sorted. */
  sorted?: { readonly title: string; readonly order: 'ascending' | 'descending' }
}

export function Table<Row>({ columns, rows, keyOf, empty, sorted }: Props<Row>) {
  if (rows.length === 0) return <>{empty}</>
  const shown = columns.filter(column => column !== false)
  const classOf = ({ kind, isMinor }: Column<Row>) => `${kind ?? ''} ${isMinor ? 'minor' : ''}`
  return (
    <div class="table">
      <table>
        <thead>
          <tr>
            {shown.map(column => (
              <th
                key={column.title}
                class={classOf(column)}
                title={column.hint}
                aria-sort={sorted?.title === column.title ? sorted.order : undefined}
              >
                {column.head ?? (
                  <span class={column.kind === 'tools' ? 'unseen' : ''}>{column.title}</span>
                )}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map(row => (
            <tr key={keyOf(row)} tabIndex={-1}>
              {shown.map(column => (
                <td key={column.title} class={classOf(column)}>
                  {column.cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  )
}

/** A column of figures. */
export function figure<Row>(
  title: string,
  cell: Column<Row>['cell'],
  more: Pick<Column<Row>, 'isMinor' | 'hint' | 'head'> = {},
): Column<Row> {
  return { title, cell, kind: 'figure', ...more }
}
