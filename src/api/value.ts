// Commands and their replies as plain values, so that the HTTP server and `slotcast ctl` can share code.

export type Arg = string | Uint8Array

/** A reply. A map is an array of names and values in turn. */
export type Value = null | number | string | Uint8Array | readonly Value[]

/** Runs a command on the leader of its key. It rejects if the reply is an error. */
export type Run = (args: readonly Arg[]) => Promise<Value>

/** Empty for anything but an array. */
export function listOf(value: Value | undefined): readonly Value[] {
  return Array.isArray(value) ? value : []
}

/** Empty for anything but a string, bytes or a number. */
export function bufferOf(value: Value | undefined): Buffer {
  if (value instanceof Uint8Array) return Buffer.from(value.buffer, value.byteOffset, value.length)
  return Buffer.from(typeof value === 'string' || typeof value === 'number' ? String(value) : '')
}

export function textOf(value: Value | undefined): string {
  return typeof value === 'string' ? value : bufferOf(value).toString('utf8')
}

export function numberOf(value: Value | undefined): number {
  return typeof value === 'number' ? value : Number(textOf(value))
}

/** The values of a map by their names. */
export function fieldsOf(value: Value | undefined): ReadonlyMap<string, Value> {
  const items = listOf(value)
  const fields = new Map<string, Value>()
  for (let i = 0; i + 1 < items.length; i += 2) fields.set(textOf(items[i]), items[i + 1] ?? null)
  return fields
}
