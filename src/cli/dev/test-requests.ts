// Checks what a test library sends to `slotcast dev --json`.

import { UsageError } from '../../client/errors.ts'
import { type ClusterOptions, TIMEOUT_MS } from '../../testing/protocol.ts'

export type TestOptions = Required<Omit<ClusterOptions, 'password'>> & {
  readonly password: string | null
}

const OPTION_NAMES: readonly string[] = ['nodes', 'slots', 'password', 'env', 'timeoutMs']
const PASSWORD_VARIABLE = 'SLOTCAST_NODE_SECURITY_PASSWORD'
/** The longest delay of a timer. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1

function refuse(why: string): never {
  throw new UsageError(why)
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** @returns undefined if the line is not JSON */
export function parseRequest(line: string): unknown {
  try {
    return JSON.parse(line)
  } catch {
    return undefined
  }
}

export function isStop(request: unknown): boolean {
  return isObject(request) && request['command'] === 'stop'
}

/** Fills in the defaults, and adds the password to `env`. @throws UsageError */
export function optionsOf(request: unknown): TestOptions {
  if (!isObject(request)) refuse('options must be an object, such as {"nodes": 1}')
  const unknown = Object.keys(request).find(name => !OPTION_NAMES.includes(name))
  if (unknown !== undefined) refuse(`${unknown} is not an option; use ${OPTION_NAMES.join(', ')}`)
  const nodes = request['nodes'] ?? 3
  if (nodes !== 1 && nodes !== 3) refuse('nodes must be the number 1 or 3')
  const slots = request['slots'] ?? nodes > 1
  if (typeof slots !== 'boolean') refuse('slots must be true or false')
  const timeoutMs = request['timeoutMs'] ?? TIMEOUT_MS
  if (typeof timeoutMs !== 'number' || !(timeoutMs > 0 && timeoutMs <= TIMEOUT_MS_MAX))
    refuse(`timeoutMs must be a number from 1 to ${TIMEOUT_MS_MAX}`)
  const env = settingsOf(request['env'] ?? {})
  const password = request['password'] ?? null
  if (password === null) return { nodes, slots, timeoutMs, env, password }
  if (typeof password !== 'string' || password === '') refuse('password must be a non-empty string')
  if (password !== password.trim()) refuse('password must not begin or end with whitespace')
  return { nodes, slots, timeoutMs, env: { ...env, [PASSWORD_VARIABLE]: password }, password }
}

function settingsOf(env: unknown): Record<string, string> {
  if (!isObject(env)) refuse('env must be an object of variables')
  if (Object.keys(env).some(name => name.startsWith(PASSWORD_VARIABLE)))
    refuse('give the password in the option password, not in env')
  return Object.fromEntries(Object.entries(env).map(([name, value]) => [name, String(value)]))
}

/** The key of a `killLeader`, which is the only command that has an answer. @throws UsageError */
export function keyOf(request: unknown): Buffer {
  if (!isObject(request) || request['command'] !== 'killLeader')
    refuse('a request must be an object whose command is killLeader or stop')
  const { key, keyBase64 } = request
  if (typeof key === 'string') return Buffer.from(key)
  if (typeof keyBase64 === 'string') return Buffer.from(keyBase64, 'base64')
  return refuse('killLeader needs a string in key or keyBase64')
}
