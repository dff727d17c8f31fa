// Fails if a change of proto/ breaks existing clients.
//
// It compares with the newest tag. A checkout without tags is compared with proto/baseline.binpb, which
// `npm run baseline` writes, for a release or for an intended change to an unreleased part. It needs no network.

import { spawnSync } from 'node:child_process'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'

const root = resolve(fileURLToPath(import.meta.url), '../../..')
const buf = join(root, 'node_modules/.bin/buf')
const git = (...args) => spawnSync('git', args, { cwd: root, encoding: 'utf8' })

const described = git('describe', '--tags', '--abbrev=0')
const tag = described.status === 0 ? described.stdout.trim() : null
const folder = git('rev-parse', '--git-common-dir').stdout?.trim()
const against = tag === null ? 'proto/baseline.binpb' : `${resolve(root, folder)}#tag=${tag}`

const { status, error } = spawnSync(buf, ['breaking', '--against', against], {
  cwd: root,
  stdio: 'inherit',
})
if (error !== undefined) throw error
if (status === 0) console.log(`proto: compatible with ${tag ?? against}`)
else console.error(`proto: not compatible with ${tag ?? against}`)
process.exitCode = status ?? 1
