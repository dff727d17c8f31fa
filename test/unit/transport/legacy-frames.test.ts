// Links and joins between this build and the peer port of release 0.2, which has no PeerService.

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
import type { PeerAuth } from '../../../src/transport/auth.ts'
import { CertificateAuth } from '../../../src/transport/certificate-auth.ts'
import { askToJoin } from '../../../src/transport/join-call.ts'
import { keysIn, SecretAuth } from '../../../src/transport/secret-auth.ts'
import { PeerTransport, type PeerTransportOptions } from '../../../src/transport/transport.ts'
import { Authority } from '../../support/authority.ts'
import { earlierBuild, NO_EARLIER_BUILD, RELEASE_0_2 } from '../../support/earlier-build.ts'
import { freePorts } from '../../support/ports.ts'
import { append, End } from './end.ts'

const PRESENT = { PeerTransport, SecretAuth, keysIn, CertificateAuth, askToJoin }
type Build = typeof PRESENT

const release = earlierBuild(RELEASE_0_2)

/** What the test uses of release 0.2, under its names there. */
function loadRelease(directory: string): Build {
  const load = (file: string) => createRequire(join(directory, 'src/'))(`./doors/peer/${file}.ts`)
  const { PeerDoor } = load('server')
  return {
    PeerTransport: class extends PeerDoor {
      constructor(options: PeerTransportOptions) {
        super({ ...options, lock: options.auth })
      }
    } as unknown as typeof PeerTransport,
    SecretAuth: load('secret-lock').SecretLock,
    keysIn: load('secret-lock').keysIn,
    CertificateAuth: load('certificate-lock').CertificateLock,
    askToJoin: load('join-call').askToJoin,
  }
}

const secret = randomBytes(32).toString('hex')
const authority = await Authority.make()
const onChange = () => {}

const secretAuth = (isOptional: boolean) => async (build: Build) =>
  new build.SecretAuth({ current: build.keysIn(secret), onChange }, isOptional)

const AUTHS: Record<string, (build: Build, node: number) => Promise<PeerAuth | null>> = {
  'no authentication': async () => null,
  'a secret': secretAuth(false),
  'an optional secret on the new node': async (build, node) =>
    node === 1 ? secretAuth(true)(build) : null,
  certificates: async (build, node) => {
    const paths = { ...(await authority.sign(`n${node}`)), ca: authority.ca }
    const texts = Object.entries(paths).map(([name, path]) => [name, readFileSync(path)])
    const current = parseCertificate(paths, Object.fromEntries(texts))
    return new build.CertificateAuth({ current, onChange }, null, false)
  },
}

suite('a node of release 0.2', {
  skip: release === null && NO_EARLIER_BUILD,
  concurrency: true,
}, () => {
  for (const [name, authOf] of Object.entries(AUTHS)) {
    test(`has a link to this build, and each can join at the other, with ${name}`, async () => {
      const builds = [PRESENT, loadRelease(release ?? '')]
      const ports = await freePorts(2)
      const auths = await Promise.all(builds.map((build, i) => authOf(build, i + 1)))
      const ends = builds.map((build, i) => {
        const admit = (
          { token }: { token: string },
          _: string,
          done: (answer: JoinAnswer) => void,
        ) => done({ kind: 'refused', reason: `n${i + 1} got ${token}` })
        const options = { auth: auths[i] ?? null, admit, bufferBytesMax: 1 << 26 }
        return new End(i + 1, ports, options, build.PeerTransport)
      })
      after(() => Promise.all(ends.map(end => end.close())))
      for (const end of ends) await end.open()
      for (const [i, end] of ends.entries())
        await end.until(() => end.events.includes(`up ${2 - i}`))
      const sizes = [0, 1, 70_000, 5_000_000, 300]
      for (const [i, end] of ends.entries())
        for (const size of sizes)
          assert.ok(end.transport.send(2 - i, append(size, Buffer.alloc(size, 7))))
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
      for (const [i, build] of builds.entries()) {
        const at = { host: '127.0.0.1', port: ports[1 - i] ?? 0 }
        const addresses = { resp: at, grpc: at, peer: at, admin: at }
        const request = { ...JoinRequest.create({ token: 'a token', node: i + 1 }), ...addresses }
        const auth = auths[1] === null ? null : (auths[i] ?? null)
        const answer = await new Promise(resolve => build.askToJoin(auth, at, request, resolve))
        assert.deepEqual(answer, { kind: 'refused', reason: `n${2 - i} got a token` })
      }
      const [ours, theirs] = ends as [End, End]
      await ours.close()
      await theirs.until(() => theirs.warnings.includes('it said goodbye'))
    })
  }
})
