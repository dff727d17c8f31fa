// `slotcast ctl add`. Entries are appended one after the other, so they keep their order through a change of leader.

import { OperationalError } from '../../../base/errors.ts'
import type { Field } from '../../../gen/slotcast/v1/stream.ts'
import {
  StreamServiceAppendRequest,
  StreamServiceService as streams,
} from '../../../gen/slotcast/v1/stream_service.ts'
import { isTransient } from '../any-node.ts'
import {
  decodedInput,
  fieldsOfJson,
  fieldsOfWords,
  jsonTextsOf,
  linesOf,
  warningOfReturns,
} from '../entry-input.ts'
import type { ControlCommand, ControlFlags } from '../flags.ts'
import { requireStream, withParts } from '../keyed.ts'
import { refuse, toJson } from '../output/output.ts'
import { nextMark } from '../producer.ts'
import { nameWord } from '../shell-words.ts'

export const ADD_COMMANDS: Readonly<Record<string, ControlCommand>> = { add }

function add(flags: ControlFlags, [stream = '', ...words]: string[]): Promise<void> {
  const { field, create = true } = flags
  const readsInput = words.length === 0 || words.join() === '-'
  if (words.length === 0 && field === undefined && process.stdin.isTTY)
    refuse('add needs fields such as item=book, or lines on standard input')
  if (!readsInput && field !== undefined) refuse('--field is for lines on standard input')
  const given = readsInput ? null : fieldsOfWords(words)
  // A reader of the IDs that leaves, such as `head`, must not end the appends.
  process.stdout.removeAllListeners('error').on('error', () => {})
  return withParts(flags, [stream], async (cluster, { key }, parts) => {
    parts.requirePlain(`use \`${flags.invocation} add-job ${nameWord(key)} <json>\``)
    const append = async (fields: Field[]): Promise<void> => {
      const request = {
        ...StreamServiceAppendRequest.create(),
        key,
        fields,
        noCreate: !create,
        producer: nextMark(),
      }
      const { id } = await cluster.requestLeader(streams.append, request).catch(inDoubt)
      if (id === '') await requireStream(cluster, flags, key)
      if (id === '') refuse('the stream did not exist')
      process.stdout.write(`${flags.json ? toJson({ id }, 0) : id}\n`)
    }
    if (given !== null) return append(given)
    await eachLine(field === undefined, line =>
      append(
        field === undefined ? fieldsOfJson(line) : [{ name: Buffer.from(field), value: line }],
      ),
    )
  })
}

/** Skips empty lines. The first failure ends it, with the number of its line. */
async function eachLine(isJson: boolean, handle: (line: Buffer) => Promise<void>): Promise<void> {
  let number = 1
  try {
    const input = decodedInput(process.stdin, isJson)
    for await (const line of linesOf(isJson ? input : warningOfReturns(input))) {
      const texts = isJson ? jsonTextsOf(line) : [line]
      for (const text of texts) {
        if (text.length > 0) await handle(text)
        number += 1
      }
      if (texts.length === 0) number += 1
    }
  } catch (error) {
    if (!(error instanceof OperationalError)) throw error
    const before = number === 1 ? '' : '. The lines before it were added'
    throw new OperationalError(error.code, `line ${number}: ${error.message}${before}`, error.cause)
  }
}

function inDoubt(error: unknown): never {
  if (!isTransient(error)) throw error
  return refuse(`${(error as Error).message}; check with \`tail\` whether the entry was added`)
}
