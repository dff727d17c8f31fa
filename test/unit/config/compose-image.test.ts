// Builds of one tag at the same time can fail, so docker-compose.yml builds its image in one service.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { parse } from 'yaml'

type Service = { readonly image: string; readonly build?: object; readonly depends_on?: object }

test('one service builds the image, and all that use it depend on that one', () => {
  const text = readFileSync(join(import.meta.dirname, '../../../docker-compose.yml'), 'utf8')
  const services = Object.entries<Service>(parse(text, { merge: true }).services)
  const builders = services.filter(([, { build }]) => build !== undefined)
  assert.equal(builders.length, 1)
  const [[builder, { image }]] = builders as [[string, Service]]
  for (const [name, service] of services)
    if (name !== builder && service.image === image)
      assert.ok(builder in (service.depends_on ?? {}), name)
})
