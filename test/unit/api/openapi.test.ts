// The OpenAPI document is valid, and describes what the router finds.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compileErrors, validate } from '@readme/openapi-parser'
import { openApi } from '../../../src/api/openapi.ts'
import { OPERATION_IDS } from '../../../src/api/routes.ts'
import { route } from '../../../src/server/http/router.ts'

type Described = { operationId: string; parameters?: { name: string; in: string }[] }

const document = JSON.parse(JSON.stringify(openApi()))

test('the document is valid OpenAPI 3.1', async () => {
  const result = await validate(structuredClone(document))
  assert.ok(result.valid, result.valid ? '' : compileErrors(result))
  assert.deepEqual(result.warnings, [])
})

test('the router finds each operation of the document, with the same parts of the path', () => {
  const found: string[] = []
  for (const [path, methods] of Object.entries<Record<string, Described>>(document.paths))
    for (const [method, { operationId, parameters = [] }] of Object.entries(methods)) {
      const match = route(method.toUpperCase(), path.replace(/\{\w+\}/g, '1'))
      assert.ok(match !== null && 'id' in match, path)
      const names = parameters.filter(each => each.in === 'path').map(({ name }) => name)
      assert.deepEqual([match.id, [...match.params.keys()]], [operationId, names])
      found.push(operationId)
    }
  assert.deepEqual(found.sort(), [...OPERATION_IDS].sort())
})
