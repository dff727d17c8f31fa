// Requests with the commands that they become, for tests of the mappings.

import assert from 'node:assert/strict'
import type { Reply } from '../../../../../src/machine/replies/reply.ts'
import { ArgvBuilder } from '../../../../../src/server/grpc/argv-builder.ts'
import { writeCommand } from '../../../../../src/server/grpc/mapping/writing.ts'
import type { Mapping } from '../../../../../src/server/grpc/unary.ts'

const args = new ArgvBuilder()
const empty = Buffer.alloc(0)

type Rpc = { readonly requestStream: boolean; requestDeserialize(bytes: Buffer): object }
type Service = Readonly<Record<string, Rpc>>
type Mappings = Readonly<Record<string, Mapping<never, unknown>>>
type Named<M> = { [N in keyof M]: M[N] extends Mapping<infer Q, unknown> ? Partial<Q> : never }

/** The argv of a request, or what is wrong with it. */
function argv(mapping: Mapping<object, unknown>, request: object): string {
  args.begin()
  const fault = writeCommand(mapping.command, request, args) ?? args.finish()
  if (fault !== null) return `fault: ${fault}`
  const row: string[] = []
  for (let i = 0; i < args.count; i += 1) row.push(args.argv.latin1(i))
  return row.join(' ')
}

/** Compares the argv of requests in which all that is not named is unset. */
export function goldenOf<M extends Mappings>(mappings: M, service: Service) {
  // Streams have handlers of their own.
  const unary = Object.keys(service).filter(name => service[name]?.requestStream === false)
  assert.deepEqual(Object.keys(mappings).sort(), unary.sort())
  return <N extends keyof M & string>(name: N, request: Named<M>[N], expected: string): void => {
    const mapping = mappings[name] as unknown as Mapping<object, unknown>
    const blank = service[name]?.requestDeserialize(empty)
    assert.equal(argv(mapping, { ...blank, ...(request as object) }), expected)
  }
}

/** The response for a reply; all of the request that is not named is undefined. */
export function answer<Q, A>(mapping: Mapping<Q, A>, reply: Reply, request: Partial<Q> = {}): A {
  return mapping.answer(reply, request as Q)
}

/** Checks that just these requests get a session of their own. */
export function waits<Q>(mapping: Mapping<Q, unknown>, request: Partial<Q>): boolean {
  return mapping.alone?.(request as Q) === true
}
