// The packages as an ordinary user installs and uses them, in empty folders outside the checkout.
//
// An installation is slow, so the tests share what the README installs, and one project.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { after, before, suite, test } from 'node:test'
import { pathToFileURL } from 'node:url'
import { connect } from '../../src/client/index.ts'
import { isAlive } from '../integration/slotcast-process.ts'
import { fullTest, IS_FULL, ONLY_FULL, variants } from '../support/full.ts'
import { freePortBase } from '../support/ports.ts'
import { eventually } from '../support/until.ts'
import { Newcomer, ROOT } from './newcomer.ts'
import { followReadme, whyNotFollowReadme } from './readme.ts'

const { version, devDependencies } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))
const TYPES = `typescript@${devDependencies.typescript} @types/node@${devDependencies['@types/node']}`

/** A call of a generic function of Go looks like a link. */
const CODE_BLOCK = /^```.*?^```/gms

const user = new Newcomer()
const tarball = `'${join(user.clone, `slotcast-${version}.tgz`)}'`
const gitUrl = `'git+${pathToFileURL(user.clone)}'`

before(async () => {
  const commit = 'git -c user.name=test -c user.email=test@example.com commit -qm all'
  await user.run(`git init -q && git add -A && ${commit}`, user.clone)
  // What a checkout that is in use has besides.
  if (!IS_FULL) user.copyDependencies()
  await user.run(
    'mkdir data cluster/kubernetes/secrets examples/java/target clients/java/client/target',
    user.clone,
  )
  await user.run(
    'touch data/x cluster/kubernetes/secrets/x examples/java/target/x clients/java/client/target/x',
    user.clone,
  )
})
after(() => user.leave())

/** A new project with `packages`. @param from a folder of projects/ with its files */
async function project(name: string, packages: string, from?: string): Promise<string> {
  const folder = user.folder(name, from && join(import.meta.dirname, 'projects', from))
  await user.run(`npm init -y && npm pkg set type=module && npm install ${packages}`, folder)
  return folder
}

/** The whole first hour: a cluster, a job, a dead leader, a script, the console, and `ctl`. */
async function checkDev(slotcast: string, cwd: string): Promise<void> {
  const base = await freePortBase(3)
  const dev = user.start(`exec ${slotcast} dev --port-base ${base}`, cwd)
  await dev.prints(/^ready: 3 nodes/m)
  const pidOf = (node: string) => Number(readFileSync(join(cwd, `data/${node}/node.pid`), 'utf8'))
  const client = await connect({ seeds: [1, 2, 3].map(node => `127.0.0.1:${base + 100 + node}`) })
  try {
    const id = await client.command('XADD', 'orders', '*', 'item', 'book')
    const ctl = `${slotcast} ctl --address 127.0.0.1:${base + 101}`
    const [leader = ''] = (await user.run(`${ctl} keyslot orders`, cwd)).match(/\bn\d\b/) ?? []
    process.kill(pidOf(leader), 'SIGKILL')
    await dev.prints(new RegExp(`${leader} ended`))
    await client.command('XGROUP', 'CREATE', 'orders', 'billing', '0')
    for await (const order of client.consume({
      group: 'billing',
      consumer: 'w1',
      streams: ['orders'],
    })) {
      assert.equal(order.entry.id, id)
      assert.equal(await order.ack(), true)
      break
    }
    assert.equal(await client.command('EVAL', 'return 6 * 7', 1, 'orders'), 42)
  } finally {
    await client.close()
  }
  const url = `http://127.0.0.1:${base + 301}/`
  await eventually(() =>
    fetch(`${url}readyz`).then(
      ({ ok }) => ok,
      () => false,
    ),
  )
  const [, script] = /src="(.*?)"/.exec(await (await fetch(url)).text()) ?? []
  assert.match(await (await fetch(url + script)).text(), /Set a lease and a limit/)
  const pids = ['n1', 'n2', 'n3'].map(pidOf)
  await dev.interrupt()
  await eventually(() => !pids.some(isAlive))
}

async function checkReadOnly(folder: string): Promise<void> {
  execFileSync('chmod', ['-R', 'a-w', join(folder, 'node_modules')])
  await checkDev('npx slotcast', folder)
  execFileSync('chmod', ['-R', 'u+w', join(folder, 'node_modules')])
}

async function checkContents(folder: string): Promise<void> {
  const installed = join(folder, 'node_modules/slotcast')
  const files = readdirSync(installed, { recursive: true, encoding: 'utf8' })
  assert.ok(files.includes('proto/slotcast/v1/stream_service.proto'))
  assert.ok(files.includes('cluster/slotcast.service'))
  assert.deepEqual(
    files.filter(name => /^(src|test|dist|data)\b|\/x$/.test(name)),
    [],
  )
  assert.match(readFileSync(join(installed, 'lib/THIRD-PARTY-LICENSES.txt'), 'utf8'), /=== pino /)
  // The client of S3 is compiled in, and gets as far as its first connection.
  const s3 = `npx slotcast backup list s3://acme --s3-endpoint http://127.0.0.1:${(await freePortBase(1)) + 1}`
  const keys = 'AWS_ACCESS_KEY_ID=a AWS_SECRET_ACCESS_KEY=b AWS_EC2_METADATA_DISABLED=true'
  assert.match(await user.run(`${keys} ${s3} 2>&1 || true`, folder), /cannot list .*ECONNREFUSED/)
  const pages = files.filter(name => name.endsWith('.md') && !name.startsWith('docs/internals'))
  const brokenLinks = pages.flatMap(page =>
    [
      ...readFileSync(join(installed, page), 'utf8')
        .replace(CODE_BLOCK, '')
        .matchAll(/\]\(([^#):\s]+)[#)]/g),
    ]
      .filter(([, link = '']) => !existsSync(join(installed, dirname(page), link)))
      .map(([, link]) => `${page}: ${link}`),
  )
  assert.deepEqual(brokenLinks, [])
}

function globally(): void {
  fullTest('a cluster for development', async () => {
    await checkDev('slotcast', user.folder('global tarball'))
  })

  fullTest('the service runs the files of deploying.md', async () => {
    const unit = readFileSync(join(ROOT, 'cluster/slotcast.service'), 'utf8')
    const page = readFileSync(join(ROOT, 'docs/deploying.md'), 'utf8')
    const folder = user.folder('service')
    const base = await freePortBase(1)
    const here = (text: string) =>
      text
        .replaceAll(/\/etc\/slotcast|\/var\/lib\/slotcast/g, '.')
        .replaceAll(/, n[23]=[\w.]+:7201/g, '')
        .replaceAll(/(0\.0\.0\.0|[\w.]+):7(\d01)/g, (_, __, port) => `127.0.0.1:${base + +port}`)
    const [, cluster = '', node = ''] = page.match(/```yaml\n(.*?)```.*?```yaml\n(.*?)```/s) ?? []
    writeFileSync(
      join(folder, 'cluster.yaml'),
      here(cluster).replace('per_shard: 3', 'per_shard: 1'),
    )
    writeFileSync(join(folder, 'node.yaml'), here(node))
    await user.run('"$(npm root -g)/slotcast/cluster/make-secrets" .', folder)
    const service = user.start(`exec ${here(unit.match(/^ExecStart=(.*)/m)?.[1] ?? '')}`, folder)
    await service.prints(/"starting"/)
    await eventually(() =>
      fetch(`http://127.0.0.1:${base + 301}/readyz`).then(
        ({ ok }) => ok,
        () => false,
      ),
    )
    const ctl = `slotcast ctl --address 127.0.0.1:${base + 101} --password-file password`
    assert.match(await user.run(`${ctl} add orders item=book`, folder), /\d+-0/)
    service.child.kill('SIGTERM')
    assert.equal(await service.ended, 0)
  })
}

function inProject(): void {
  let folder = ''
  before(async () => {
    folder = await project('library', `${tarball} ${TYPES}`, 'node-test')
  })

  fullTest('a cluster for development, from a folder that is read-only', () =>
    checkReadOnly(folder),
  )

  test('the package has what users need, and nothing of a checkout', () => checkContents(folder))

  test('a project with node:test uses slotcast/testing, with types', async () => {
    const tsc = 'npx tsc --strict --types node --target es2022 orders.ts'
    for (const how of variants(['nodenext', 'esnext --moduleResolution bundler', 'node16']))
      await user.run(`${tsc} --module ${how}`, folder)
    const command = 'node --import ../node-exits.mjs --test --test-reporter=tap orders.js'
    assert.match(await user.run(command, folder), /^# pass 2$/m)
  })

  fullTest('a project with Vitest uses slotcast/testing, with types', async () => {
    // Only now, or their dependencies could hide one that the package lacks.
    await user.run('npm install vitest@5 ioredis@6', folder)
    const page = readFileSync(join(ROOT, 'docs/testing.md'), 'utf8')
    const [, sample = ''] = page.match(/```ts\n(import [^\n]* from 'vitest'.*?)```/s) ?? []
    for (const name of ['a', 'b']) writeFileSync(join(folder, `${name}.test.ts`), sample)
    await user.run(
      'npx tsc --noEmit --strict --skipLibCheck --types node --module nodenext a.test.ts',
      folder,
    )
    for (const pool of ['forks', 'threads'])
      assert.match(
        await user.run(`NO_COLOR=1 npx vitest run --pool ${pool}`, folder),
        /Tests +2 passed/,
      )
    const isCluster = (name: string) => name.startsWith('slotcast-')
    assert.deepEqual(readdirSync(user.temporary).filter(isCluster), [])
  })

  fullTest('the client alone is small, and runs the worker of first-worker.md', async () => {
    await user.run('npm run pack:client', user.clone)
    const folder = await project(
      'client',
      `'${join(user.clone, `slotcast-client-${version}.tgz`)}'`,
    )
    const kibibytes = Number.parseInt(await user.run('du -sk node_modules', folder), 10)
    assert.ok(kibibytes * 1024 <= 20e6, `${kibibytes} KiB`)
    const required = `node -p "require('slotcast-client').Client.name"`
    assert.equal(await user.run(required, folder), 'Client\n')

    const base = await freePortBase(1)
    const dev = user.start(
      `exec bin/slotcast dev --temporary --nodes 1 --port-base ${base}`,
      user.clone,
    )
    await dev.prints(/^ready/m)
    const page = readFileSync(join(ROOT, 'docs/first-worker.md'), 'utf8')
    for (const [, text = '', name = ''] of page.matchAll(/```js\n(\/\/ (\S+)\n.*?)```/gs)) {
      const moved = text.replaceAll('7101', `${base + 101}`)
      writeFileSync(join(folder, name), moved)
    }
    const worker = user.start('exec node worker.mjs', folder)
    await user.run('node producer.mjs', folder)
    await worker.prints(/ann@example\.com/)
    worker.child.kill('SIGTERM')
    assert.equal(await worker.ended, 0, worker.output)
    const pending = `bin/slotcast ctl --address 127.0.0.1:${base + 101} exec -- XPENDING mail workers`
    assert.doesNotMatch(await user.run(pending, user.clone), /\d+-\d+/)
    await dev.interrupt()
  })
}

/** npm 12 runs no install scripts. */
async function checkWithNpm12(): Promise<void> {
  const tools = await project('tools', 'npm@12')
  const folder = user.folder('npm 12')
  const environment = `export PATH='${tools}/node_modules/.bin':"$PATH"`
  const run = (command: string) => user.run(`${environment}; ${command}`, folder)
  assert.match(await run('npm --version'), /^12\./)
  await run(`npm init -y && npm install -D ${tarball}`)
  assert.match(await run('npx slotcast --version'), new RegExp(`^${version}$`, 'm'))
  await checkDev(`sh -c '${environment.replaceAll("'", '"')}; exec npx slotcast "$@"' sh`, folder)
}

const skip = ONLY_FULL || (await whyNotFollowReadme())

suite('the package is installed', { concurrency: 2 }, () => {
  suite('from the tarball', { concurrency: 1 }, () => {
    // Otherwise the README's commands do this.
    if (skip)
      before(() =>
        user.run(`npm pack${IS_FULL ? ` && npm install -g ${tarball}` : ''}`, user.clone),
      )
    test('the commands of the README work in their order', { skip }, () => followReadme(user))
    suite('globally', globally)
    suite('in a project', inProject)
    fullTest('with npm 12', checkWithNpm12)
  })

  fullTest('from a git URL', async () => {
    const folder = await project('git', gitUrl)
    await checkDev('npx slotcast', folder)
    const imports = `node -e "import('slotcast/client').then(c => console.log(typeof c.connect))"`
    assert.equal(await user.run(imports, folder), 'function\n')
  })
})
