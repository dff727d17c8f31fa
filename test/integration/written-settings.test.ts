// Real nodes with settings as people write them, and upgrades of clusters that a build made which took them literally.
// SLOTCAST_TEST_FULL=1 adds the upgrades.
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: settings refer to variables in this way

import assert from 'node:assert/strict'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { earlierBuild, NO_EARLIER_BUILD, programIn, RELEASE_0_2 } from '../support/earlier-build.ts'
import { fullTest, IS_FULL } from '../support/full.ts'
import { freePortBase, freePorts } from '../support/ports.ts'
import { eventually } from '../support/until.ts'
import { Program, run, SLOTCAST } from './ctl-process.ts'
import { ask, SlotcastProcess } from './slotcast-process.ts'

/** The last build that read passwords and paths byte for byte. */
const LITERAL = earlierBuild(RELEASE_0_2)
const patience = { timeout: 120_000 }
const upgrade = { ...patience, skip: LITERAL === null && NO_EARLIER_BUILD }

type Variables = Record<string, string>

/** A folder to run nodes in, which is also their home. */
class Site {
  readonly path = mkdtempSync(join(tmpdir(), 'slotcast-written-'))
  readonly #started: SlotcastProcess[] = []

  constructor(t: TestContext) {
    t.after(async () => {
      await Promise.all(this.#started.map(stop))
      rmSync(this.path, { recursive: true })
    })
  }

  write(name: string, contents: string | Buffer): string {
    writeFileSync(join(this.path, name), contents)
    return join(this.path, name)
  }

  start(
    args: readonly string[],
    variables: Variables = {},
    build: string | null = null,
  ): SlotcastProcess {
    const place = { cwd: this.path, ...(build && { main: programIn(build) }) }
    const started = new SlotcastProcess(args, { HOME: this.path, ...variables }, 0, place)
    this.#started.push(started)
    return started
  }
}

async function stop({ child, ended }: SlotcastProcess): Promise<void> {
  child.kill('SIGTERM')
  await ended
}

function addresses(id: number, ports: readonly number[]): Variables {
  const names = ['RESP', 'GRPC', 'PEER', 'ADMIN'].map(name => `SLOTCAST_NODE_${name}_LISTEN`)
  const listen = names.map((name, i) => [name, `127.0.0.1:${ports[i]}`])
  return { SLOTCAST_NODE_ID: `n${id}`, ...Object.fromEntries(listen) }
}

function ready(ports: readonly number[]): Promise<void> {
  return eventually(() =>
    fetch(`http://127.0.0.1:${ports[3]}/readyz`).then(
      ({ ok }) => ok,
      () => false,
    ),
  )
}

const MISREAD: Readonly<Record<string, readonly [Buffer, RegExp]>> = {
  'a byte order mark': [Buffer.from('\ufeffhunter2\r\n'), /read with a byte order mark/],
  'a space': [Buffer.from('hunter2 \n'), /read with a leading or trailing space/],
  'UTF-16': [Buffer.from('\ufeffhunter2', 'utf16le'), /read with the encoding UTF-16LE/],
}

for (const [name, [bytes, cause]] of Object.entries(MISREAD))
  fullTest(
    `a password that was stored with ${name} still works, and the cure does`,
    upgrade,
    async t => {
      const site = new Site(t)
      const ports = await freePorts(4)
      const file = site.write('password', bytes)
      const variables = {
        ...addresses(1, ports),
        SLOTCAST_CLUSTER_ENABLED: 'false',
        SLOTCAST_NODE_DATA_DIR: '~/data',
        SLOTCAST_NODE_SECURITY_PASSWORD_FILE: file,
      }
      const login = ['--address', `127.0.0.1:${ports[1]}`, '--password-file', file]
      const exec = (...words: string[]) =>
        run([SLOTCAST, 'ctl', ...login, 'exec', '--', ...words], {})
      const earlier = site.start(['node'], variables, LITERAL)
      await ready(ports)
      assert.equal((await exec('SET', 'key', 'kept')).code, 0)
      await stop(earlier)

      const node = site.start(['node'], variables)
      assert.match(await node.line(/differs from the stored password/), cause)
      await node.line(/"warn".*DATA_DIR is taken literally/)
      assert.ok(!existsSync(join(site.path, 'data')))
      const read = await exec('GET', 'key')
      assert.match(read.stdout, /kept/)
      assert.match(
        read.stderr,
        /^slotcast: warning: the password only works as it is written, with [^\n]*\n$/,
      )
      const bench = site.start([
        'bench',
        ...login,
        '--warmup',
        '0',
        '--duration',
        '60000ms',
        '--count',
        '10',
        '--value-size',
        '1kb',
      ])
      assert.equal((await bench.ended).code, 0, bench.lines.join('\n'))
      await exec('ACL', 'SETUSER', 'default', 'resetpass', '>hunter2')
      assert.equal(await ask(ports[0] as number, ['AUTH', 'hunter2']), '+OK\r\n')
      assert.equal((await exec('GET', 'key')).stderr, '')
      assert.doesNotMatch(node.lines.join(), /hunter2/)
    },
  )

if (IS_FULL)
  test(
    'a cluster whose password is an unreplaced reference starts, and a new one does not',
    upgrade,
    async t => {
      const site = new Site(t)
      const ports = await freePorts(4)
      const args = [
        'node',
        '--config',
        site.write('a.yaml', 'node.security.password: ${MY_PASSWORD}'),
      ]
      await site
        .start(args, addresses(1, ports))
        .expectExit(1)
        .line(/variable MY_PASSWORD, which is not set/)
      assert.ok(!existsSync(join(site.path, 'data')))
      const earlier = site.start(args, addresses(1, ports), LITERAL)
      await ready(ports)
      await stop(earlier)
      for (const [own, warning] of [
        [{}, /"warn".*which is not set/],
        [{ MY_PASSWORD: 'x' }, /"warn".*easy to guess/],
      ] as const) {
        const node = site.start(args, { ...addresses(1, ports), ...own })
        await node.line(warning)
        await ready(ports)
        assert.equal(await ask(ports[0] as number, ['AUTH', '${MY_PASSWORD}']), '+OK\r\n')
        await stop(node)
      }
    },
  )

fullTest(
  '`dev` shows each warning once, and `ctl` reads what Windows writes',
  patience,
  async t => {
    const site = new Site(t)
    const base = await freePortBase(3)
    const args = [
      'dev',
      '--port-base',
      `${base}\r`,
      '--data-dir',
      '~/dev\r',
      '--enable-debug-command',
      'False',
    ]
    const first = site.start(args, { SLOTCAST_NODE_SECURITY_PASSWORD: 'hunter2\r' })
    await first.line(/^ready/)
    assert.equal(await ask(base + 1, ['AUTH', 'hunter2']), '+OK\r\n')
    await stop(first)
    const dev = site.start(args, {
      SLOTCAST_NODE_SECURITY_PASSWORD: 'other',
      SLOTCAST_LOG_LEVEL: 'debug',
    })
    await dev.line(/^ready/)
    const warnings = dev.lines.filter(line => line.startsWith('slotcast: warning: '))
    assert.equal(warnings.length, 2, dev.lines.join('\n'))
    assert.match(
      warnings.join(),
      /did you mean SLOTCAST_NODE_LOG_LEVEL.*differs from the stored password/,
    )
    assert.match(
      readFileSync(join(site.path, 'dev/n2.log'), 'utf8'),
      /"warn".*differs from the stored/,
    )

    const variables = {
      SLOTCAST_ADDRESS: `"127.0.0.1:${base + 101}"\r`,
      SLOTCAST_PASSWORD: 'hunter2\r',
      SLOTCAST_USER: 'default\r',
    }
    const add = new Program([SLOTCAST, 'ctl', 'add', 'jobs'], {
      ...variables,
      SLOTCAST_ADRESS: 'x',
    })
    add.child.stdin.end(Buffer.from('\ufeff{"a":1}\r\n{"a":2}\r\n', 'utf16le'))
    const added = await add.ended
    assert.match(added.stdout, /^\d+-\d+\n\d+-\d+\n$/)
    assert.match(added.stderr, /^slotcast: warning: [^\n]*did you mean SLOTCAST_ADDRESS[^\n]*\n$/)
    const ctl = async (...words: string[]): Promise<string> => {
      const { code, stdout, stderr } = await run([SLOTCAST, 'ctl', ...words], variables)
      assert.equal(code, 0, stderr)
      return stdout
    }
    await ctl('exec', '--', 'XGROUP', 'CREATE', 'jobs', 'workers', '0')
    assert.match(await ctl('configure', 'jobs', 'workers', '--lease', '30000'), /lease +30s\n/)
    assert.match(await ctl('configure', 'jobs', 'workers', '--lease', '1.5 min'), /lease +1m 30s\n/)
    await ctl('set', 'auto-balance', 'False')
    await ctl('set', 'replace-after', '1h30m')
    assert.match(await ctl('set'), /replace-after +1h 30m\nauto-balance +off/)
  },
)
