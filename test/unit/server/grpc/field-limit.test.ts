import assert from 'node:assert/strict'
import { test } from 'node:test'
import { AdminServiceService } from '../../../../src/gen/slotcast/v1/admin_service.ts'
import { KeyServiceService } from '../../../../src/gen/slotcast/v1/key_service.ts'
import { bounded, brief, TooManyParts } from '../../../../src/server/grpc/field-limit.ts'

const FIELD_1_EMPTY = Buffer.from([0x0a, 0])
const FIELD_1_ZERO = Buffer.from([0x08, 0])
const UNKNOWN = Buffer.from([0x78, 0])

test('a request with millions of fields is refused early', () => {
  const keys = bounded(KeyServiceService)['delete']
  for (const part of [FIELD_1_EMPTY, UNKNOWN])
    assert.throws(() => keys?.requestDeserialize(Buffer.alloc(4_000_000, part)), TooManyParts)
  const clients = bounded(AdminServiceService)['listClients']
  const packed = Buffer.concat([Buffer.from([0x0a, 0x80, 0x89, 0x7a]), Buffer.alloc(2_000_000)])
  for (const bytes of [packed, Buffer.alloc(4_000_000, FIELD_1_ZERO)])
    assert.throws(() => clients?.requestDeserialize(bytes), TooManyParts)
})

test('a large request with few fields is read', () => {
  const { delete: method } = KeyServiceService
  const request = { keys: [Buffer.alloc(3_000_000, 'x'), Buffer.from('y')], producer: undefined }
  const bytes = method.requestSerialize(request)
  const read = bounded(KeyServiceService)['delete']?.requestDeserialize(bytes)
  assert.deepEqual(read, method.requestDeserialize(bytes))
})

test('a request that holds at most a name has a small size limit', () => {
  const keys = brief(KeyServiceService)['delete']
  assert.throws(() => keys?.requestDeserialize(Buffer.alloc(100_000, UNKNOWN)), TooManyParts)
})
