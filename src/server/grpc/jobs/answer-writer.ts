// Writes `CellAnswer`. A recap has a thousand of them, for which the generated code is too slow.

import type { ProtobufWriter } from '../../../base/protobuf-writer.ts'
import {
  type Answer,
  answerBytes,
  type CellAnswer,
  type RecappedCell,
} from '../../../broker/jobs/journal/cell-messages.ts'
import { CellAnswer as AnswerMessage } from '../../../gen/slotcast/v1/work.ts'
import { errorMessageOf } from '../failure.ts'

/** More than the tags, lengths and numbers of one message take. */
const TAGS_BYTES = 64
const UTF8_BYTES_MAX = 3

export function writeAnswer(writer: ProtobufWriter, { token, call, answer }: CellAnswer): void {
  writer.reserve(TAGS_BYTES + UTF8_BYTES_MAX * token.length)
  const at = writer.open(9, answerBytes(answer))
  writer.text(1, token)
  writer.uint(2, call)
  writeContent(writer, answer)
  writer.close(at)
}

function writeContent(writer: ProtobufWriter, answer: Answer): void {
  writer.reserve(TAGS_BYTES + ('value' in answer ? answer.value.length : 0))
  if ('value' in answer) writer.bytes(answer.kind === 'value' ? 3 : 9, answer.value, true)
  else if (answer.kind === 'recap') {
    const at = writer.open(11, answerBytes(answer))
    for (const cell of answer.cells) writeRecapped(writer, cell)
    writer.close(at)
  } else if (answer.kind === 'children') writeChildren(writer, answer)
  else if (answer.kind === 'error') {
    const { error, isPermanent: permanent, endsAttempt } = answer
    const given = { $case: 'error', value: errorMessageOf(error) } as const
    const message = { token: '', call: 0, permanent, endsAttempt, answer: given }
    const bytes = AnswerMessage.encode(message).finish()
    writer.reserve(bytes.length)
    writer.raw(bytes)
  } else writer.flag(answer.kind === 'empty' ? 4 : 5, true)
}

function writeRecapped(writer: ProtobufWriter, cell: RecappedCell): void {
  const { name, kind, after, beside, answer } = cell
  const valueBytes = answer !== null && 'value' in answer ? answer.value.length : 0
  writer.reserve(TAGS_BYTES + UTF8_BYTES_MAX * (name.length + kind.length + after.length))
  const at = writer.open(1, valueBytes)
  writer.text(1, name)
  writer.text(2, kind)
  writer.text(3, after)
  writer.flag(4, beside)
  if (answer !== null) {
    const answerAt = writer.open(5, valueBytes)
    writeContent(writer, answer)
    writer.close(answerAt)
  }
  writer.close(at)
}

function writeChildren(writer: ProtobufWriter, part: Answer & { kind: 'children' }): void {
  const at = writer.open(6, answerBytes(part))
  writer.uint(1, part.first)
  for (const { state, result, error, id } of part.outcomes) {
    writer.reserve(TAGS_BYTES + result.length + UTF8_BYTES_MAX * (error.length + id.length))
    const outcomeAt = writer.open(2, result.length)
    writer.text(1, state)
    writer.bytes(2, result)
    writer.text(3, error)
    writer.text(4, id)
    writer.close(outcomeAt)
  }
  writer.reserve(TAGS_BYTES + UTF8_BYTES_MAX * part.failure.length)
  writer.flag(3, part.more)
  writer.text(4, part.failure)
  writer.close(at)
}
