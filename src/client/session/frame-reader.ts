// Reads frames of CommandService.Session by hand: answers become values directly, without generated messages.
//
// Redirects and errors are rare, so the generated code reads them.

import { ProtobufError, ProtobufReader } from '../../base/protobuf-reader.ts'
import { CallResult } from '../../gen/slotcast/v1/command_service.ts'
import type { Error as ErrorMessage, Redirect } from '../../gen/slotcast/v1/reply.ts'
import type { As } from './call.ts'
import { ErrorValue, Pairs, type Value } from './value.ts'

// Tags (number << 3 | wire type) of SessionResponse, CallResult and Reply.
const FRAME_RESULTS = 0x0a
const FRAME_CONFIG_EPOCH = 0x10
const FRAME_CLUSTER_VERSION = 0x18
const RESULT_TAG = 0x08
const RESULT_REPLY = 0x12
const REPLY_NULL = 0x0a
const REPLY_SIMPLE = 0x12
const REPLY_INTEGER = 0x18
const REPLY_BULK = 0x22
const REPLY_ARRAY = 0x2a
const REPLY_MAP = 0x32
const REPLY_SET = 0x3a
const REPLY_VERBATIM = 0x42
const REPLY_ERROR = 0x4a
const ITEM = 0x0a
const PAIR_VALUE = 0x12
const ERROR_TEXT = 0x12

const LOOP_MAX = 32

export interface AnswerListener {
  /** The form of the answer under `tag`; null: no call waits for it any more. */
  formOf(tag: number): As | null
  answered(tag: number, value: Value): void
  redirected(tag: number, redirect: Redirect): void
  failed(tag: number, error: ErrorMessage): void
}

export class FrameReader {
  readonly #fields = new ProtobufReader()

  /**
   * Reads `frame`, and calls the listener for each answer.
   *
   * @returns the config epoch of the node's map; 0: the frame has none
   * @throws ProtobufError when the frame is no SessionResponse
   */
  read(frame: Buffer, listener: AnswerListener): number {
    const fields = this.#fields
    fields.begin(frame)
    let epoch = 0
    for (let tag = fields.tag(); tag !== 0; tag = fields.tag()) {
      if (tag === FRAME_RESULTS) this.#result(listener)
      else if (tag === FRAME_CONFIG_EPOCH) epoch = fields.varint()
      else fields.skip(tag)
    }
    return epoch
  }

  /** The cluster version in `frame`; 0: its node tells none. @throws ProtobufError */
  versionOf(frame: Buffer): number {
    const fields = this.#fields
    fields.begin(frame)
    for (let tag = fields.tag(); tag !== 0; tag = fields.tag()) {
      if (tag === FRAME_CLUSTER_VERSION) return fields.varint()
      fields.skip(tag)
    }
    return 0
  }

  #result(listener: AnswerListener): void {
    const fields = this.#fields
    const outer = fields.open()
    const from = fields.position
    if (fields.tag() === RESULT_TAG) {
      const tag = fields.varint()
      if (fields.tag() === RESULT_REPLY) {
        const result = fields.open()
        if (fields.end === result) {
          const form = listener.formOf(tag)
          if (form !== null) listener.answered(tag, this.#value(form === 'text'))
          fields.close(result)
          fields.close(outer)
          return
        }
        fields.close(result)
      }
    }
    this.#rare(CallResult.decode(fields.source.subarray(from, fields.end)), listener)
    fields.close(outer)
  }

  #rare({ tag, outcome }: CallResult, listener: AnswerListener): void {
    const number = Number(tag)
    if (outcome?.$case === 'redirect') listener.redirected(number, outcome.value)
    else if (outcome?.$case === 'error') listener.failed(number, outcome.value)
    else throw new ProtobufError('an answer without an outcome')
  }

  /** The nested Reply that begins here. */
  #nested(asText: boolean): Value {
    const outer = this.#fields.open()
    const value = this.#value(asText)
    this.#fields.close(outer)
    return value
  }

  /** The Reply that was opened. */
  #value(asText: boolean): Value {
    const fields = this.#fields
    const tag = fields.tag()
    switch (tag) {
      case 0:
      case REPLY_NULL:
        return null
      case REPLY_INTEGER:
        return fields.int64()
      case REPLY_SIMPLE:
      case REPLY_VERBATIM:
        return this.#text()
      case REPLY_BULK:
        return asText ? this.#text() : this.#fields.copy()
      case REPLY_ARRAY:
      case REPLY_SET:
        return this.#items(asText)
      case REPLY_MAP:
        return new Pairs(this.#pairs(asText))
      case REPLY_ERROR:
        return this.#error()
      default:
        throw new ProtobufError(`a reply of kind ${tag >>> 3}`)
    }
  }

  #items(asText: boolean): Value[] {
    const fields = this.#fields
    const items: Value[] = []
    const outer = fields.open()
    for (let tag = fields.tag(); tag !== 0; tag = fields.tag()) {
      if (tag !== ITEM) throw new ProtobufError('no item')
      items.push(this.#nested(asText))
    }
    fields.close(outer)
    return items
  }

  #pairs(asText: boolean): Value[] {
    const fields = this.#fields
    const items: Value[] = []
    const outer = fields.open()
    for (let tag = fields.tag(); tag !== 0; tag = fields.tag()) {
      if (tag !== ITEM) throw new ProtobufError('no pair')
      const map = fields.open()
      let key: Value = null
      let value: Value = null
      for (let side = fields.tag(); side !== 0; side = fields.tag()) {
        if (side === PAIR_VALUE) value = this.#nested(asText)
        else key = this.#nested(asText)
      }
      fields.close(map)
      items.push(key, value)
    }
    fields.close(outer)
    return items
  }

  #error(): ErrorValue {
    const fields = this.#fields
    const outer = fields.open()
    let text = ''
    for (let tag = fields.tag(); tag !== 0; tag = fields.tag()) {
      if (tag === ERROR_TEXT) text = this.#text()
      else fields.skip(tag)
    }
    fields.close(outer)
    return new ErrorValue(text)
  }

  #text(): string {
    const from = this.#fields.passBytes()
    const { source, position: end } = this.#fields
    if (end - from <= LOOP_MAX) {
      let isAscii = true
      for (let i = from; i < end; i += 1) if ((source[i] as number) > 0x7f) isAscii = false
      if (isAscii) return source.latin1Slice(from, end)
    }
    return source.toString('utf8', from, end)
  }
}
