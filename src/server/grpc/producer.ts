// Checks a command's place in a producer session, as clients send it.

import { PRODUCER_ID_BYTES_MAX, type ProducerMark } from '../../base/producer-mark.ts'
import type { Producer } from '../../gen/slotcast/v1/producer.ts'

const ID_FORM = /^[\x21-\x7e]+$/
const EPOCH_MAX = 0xffff_ffff

/** The last id that was valid. All calls of a session have the same one, so it is checked once for them. */
let validId: string | null = null

function isIdValid(id: string): boolean {
  if (id === validId) return true
  if (id.length > PRODUCER_ID_BYTES_MAX || !ID_FORM.test(id)) return false
  validId = id
  return true
}

/** What is wrong with `producer`, or null. */
export function producerFault(producer: ProducerMark): string | null {
  if (!isIdValid(producer.id)) {
    return `producer.producer_id must be 1 to ${PRODUCER_ID_BYTES_MAX} printable ASCII characters`
  }
  if (producer.epoch > EPOCH_MAX) return 'producer.epoch is above 2^32 - 1'
  if (!Number.isSafeInteger(producer.sequence) || producer.sequence < 1) {
    return 'producer.sequence must be 1 to 2^53 - 1'
  }
  return null
}

/** The producer of a request, as the broker takes it. */
export function producerOf(message: Producer | undefined): ProducerMark | null {
  if (message === undefined) return null
  return { id: message.producerId, epoch: message.epoch, sequence: Number(message.sequence) }
}
