// The name of an outbox table, which the relay and the TypeScript library read by the same rule.

/** PostgreSQL cuts names at 63 bytes, and the names of the indexes are longer than that of the table. */
const NAME = /^(?:([\w-]{1,63})\.)?([\w-]{1,50})$/

export const TABLE_NAME_RULE =
  'NAME or SCHEMA.NAME, of letters, digits, _ and -, with at most 50 in NAME'

export type TableName = {
  /** The name as the user wrote it, for messages. */
  readonly text: string
  /** The name in quotes, for SQL. */
  readonly sql: string
  readonly withoutSchema: string
}

/** @returns null: the text breaks the rule */
export function parseTableName(text: string): TableName | null {
  const [, schema, table] = NAME.exec(text) ?? []
  if (table === undefined) return null
  const sql = schema === undefined ? `"${table}"` : `"${schema}"."${table}"`
  return { text, sql, withoutSchema: table }
}
