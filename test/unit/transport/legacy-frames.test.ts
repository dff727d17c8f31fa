// Links and joins between this build and the peer port of the last release, which has no PeerService.

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { after, suite, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import type { JoinAnswer } from '../../../src/base/roster.ts'
import { JoinRequest } from '../../../src/gen/slotcast/peer/v1/peer.ts'
import { parseCertificate } from '../../../src/tls/certificate.ts'
import type { PeerAuth } from '../../../src/transport/lock.ts'
import { Authority } from '../../support/authority.ts'
import { earlierBuild, LAST_RELEASE, NO_EARLIER_BUILD } from '../../support/earlier-build.ts'
import { freePorts } from '../../support/ports.ts'
import { append, End } from './end.ts'

const release = earlierBuild(LAST_RELEASE)
const roots = [join(import.meta.dirname, '../../..'), release ?? '']
const load = (root: string, file: string) =>
  createRequire(join(root, 'src/'))(`./${root === release ? 'doors/peer' : 'transport'}/${file}.ts`)

const secret = randomBytes(32).toString('hex')
const authority = await Authority.make()
const onChange = () => {}

const secretLock = (isOptional: boolean) => async (root: string) => {
  const { keysIn, SecretLock } = load(root, 'secret-lock')
  return new SecretLock({ current: keysIn(secret), onChange }, isOptional)
}

const LOCKS: Record<string, (root: string, node: number) => Promise<PeerAuth | null>> = {
  'no lock': async () => null,
  'a secret': secretLock(false),
  'an optional secret on the new node': async (root, node) =>
    node === 1 ? secretLock(true)(root) : null,
  certificates: async (root, node) => {
    const paths = { ...(await authority.sign(`n${node}`)), ca: authority.ca }
    const texts = Object.entries(paths).map(([name, path]) => [name, readFileSync(path)])
    const current = parseCertificate(paths, Object.fromEntries(texts))
    return new (load(root, 'certificate-lock').CertificateLock)({ current, onChange }, null, false)
  },
}

suite('a node of the last release', {
  skip: release === null && NO_EARLIER_BUILD,
  concurrency: true,
}, () => {
  for (const [name, lockOf] of Object.entries(LOCKS)) {
    test(`has a link to this build, and each can join at the other, with ${name}`, async () => {
      const ports = await freePorts(2)
      const locks = await Promise.all(roots.map((root, i) => lockOf(root, i + 1)))
      const ends = roots.map((root, i) => {
        const admit = (
          { token }: { token: string },
          _: string,
          done: (answer: JoinAnswer) => void,
        ) => done({ kind: 'refused', reason: `n${i + 1} got ${token}` })
        const options = { lock: locks[i] ?? null, admit, bufferBytesMax: 1 << 26 }
        return new End(i + 1, ports, options, load(root, 'server').PeerDoor)
      })
      after(() => Promise.all(ends.map(end => end.close())))
      for (const end of ends) await end.open()
      for (const [i, end] of ends.entries())
        await end.until(() => end.events.includes(`up ${2 - i}`))
      const sizes = [0, 1, 70_000, 5_000_000, 300]
      for (const [i, end] of ends.entries())
        for (const size of sizes)
          assert.ok(end.door.send(2 - i, append(size, Buffer.alloc(size, 7))))
      for (const end of ends) {
        await end.until(() => end.heard.length === sizes.length)
        const got = end.heard.map(({ envelope }) => envelope.messages[0]?.message.entries[0]?.data)
        assert.deepEqual(
          got,
          sizes.map(size => Buffer.alloc(size, 7)),
        )
      }
      // Longer than a connection may be silent.
      await sleep(4_000)
      for (const [i, { events }] of ends.entries())
        assert.deepEqual(events.slice(events.indexOf(`up ${2 - i}`)), [`up ${2 - i}`])
      for (const [i, root] of roots.entries()) {
        const at = { host: '127.0.0.1', port: ports[1 - i] ?? 0 }
        const addresses = { resp: at, grpc: at, peer: at, admin: at }
        const request = JoinRequest.create({ token: 'a token', node: i + 1, ...addresses })
        const lock = locks[1] === null ? null : locks[i]
        const answer = await new Promise(resolve =>
          load(root, 'join-call').askToJoin(lock, at, request, resolve),
        )
        assert.deepEqual(answer, { kind: 'refused', reason: `n${2 - i} got a token` })
      }
      const [ours, theirs] = ends as [End, End]
      await ours.close()
      await theirs.until(() => theirs.warnings.includes('it said goodbye'))
    })
  }
})
