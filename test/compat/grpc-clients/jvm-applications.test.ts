// Spring Boot applications, and the code of docs/java.md and docs/web-frameworks.md. All are built outside the
// checkout.

import assert from 'node:assert/strict'
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { connect } from '../../../src/client/index.ts'
import { LocalCluster } from '../../chaos/cluster.ts'
import { makeCertificates } from '../../support/certificates.ts'
import { ONLY_FULL, variants } from '../../support/full.ts'
import { buildJavaProject, JVM_FLAGS, missingJava } from '../../support/maven.ts'
import { POSTGRES } from '../../support/redis-servers.ts'
import { until } from '../../support/until.ts'
import { Watched } from '../../support/watched.ts'
import { checkShop, jdbcUrlOf, withOutbox } from './outbox-shop.ts'
import { checkSpringExample, STATUS_AFTER_SIGTERM } from './spring-example.ts'

const read = (path: string): string => readFileSync(join(import.meta.dirname, path), 'utf8')
const BLOCKS = read('../../../docs/java.md').matchAll(/```\w+\n(.*?)```/gs)
const [JAVA, KOTLIN] = Array.from(BLOCKS, ([, code]) => code)
const MANUAL = `package shop;
import io.slotcast.*;
import io.slotcast.jobs.*;
import java.time.Duration;
import java.util.Map;
class Manual {
  public static void main(String[] args) { ${JAVA.replace('"127.0.0.1:7101"', 'args[0]')} }
}`
const JOBS = 100
const EXAMPLE = join(import.meta.dirname, '../../../examples/spring')
/** The example shares a build with programs that have no web server and no pool of connections. */
const JARS_OF_EXAMPLE =
  /tomcat|webmvc|servlet|web-server|http-converter|Hikari|boot-(jdbc|sql|transaction|persistence)/
const { SLOTCAST_CONTRACT_ONLY: only = 'java' } = process.env
const skip = only === 'java' ? missingJava() : 'another was asked for'
const timeout = 600_000
const tls = await makeCertificates()

type Launch = (args: readonly string[], without?: RegExp) => Watched

/** Builds a folder with further files. @returns what starts a class, if need be `without` some jars */
function build(folder: string, files: Record<string, string>, ...sources: string[]): Launch {
  const scratch = mkdtempSync(join(tmpdir(), 'slotcast-jvm-'))
  try {
    cpSync(join(import.meta.dirname, folder), scratch, { recursive: true })
    for (const source of sources)
      cpSync(source, join(scratch, 'src/main/java'), { recursive: true })
    for (const [name, text] of Object.entries(files)) writeFileSync(join(scratch, name), text)
    const target = join(buildJavaProject(scratch), 'target')
    return (args, without) => {
      const jars = readdirSync(join(target, 'dependency')).filter(name => !without?.test(name))
      const path = [join(target, 'classes'), ...jars.map(name => join(target, 'dependency', name))]
      return new Watched(['java', ...JVM_FLAGS, '-cp', path.join(':'), ...args])
    }
  } finally {
    rmSync(scratch, { recursive: true })
  }
}

/** The scenario's address is only that of the node which will be killed. */
function withCluster(scenario): Promise<void> {
  return LocalCluster.run({ tls }, async cluster => {
    await cluster.awaitHome()
    const address = cluster.grpcAddress(await cluster.leaderOf('mail'))
    const client = await connect(address, { deadlineMs: 30_000 })
    try {
      // Shorter than the slow job, so that the lease must be renewed during the shutdown.
      await client.queue('mail').configure({ leaseMs: 6_000 })
      await scenario(cluster, client, address)
    } finally {
      await client.close()
    }
  })
}

async function outlastsPrimary(cluster: LocalCluster, client, program: Watched): Promise<void> {
  const mail = client.queue('mail')
  const jobs = Array.from({ length: 2 * JOBS }, (_, i) => ({ id: `m${i}`, data: { to: `m${i}` } }))
  const primary = cluster.node(await cluster.leaderOf('mail'))
  await mail.addMany(jobs.slice(0, JOBS))
  await program.prints(['sent m0.'])
  await primary.kill()
  await mail.addMany(jobs.slice(JOBS))
  await program.prints(jobs.map(({ id }) => `sent ${id}.`))
  const isDone = async () => (await client.streams.length('mail')) === 0
  await until(isDone, 'all jobs are acknowledged', 60_000, 100)
  assert.deepEqual(await mail.deadLetters(), [])
  await assert.rejects(mail.run({ to: [] }), { why: 'dead', message: /String/ })
}

async function finishesAtSigterm(client, program: Watched): Promise<void> {
  const mail = client.queue('mail')
  await mail.add({ to: 'slow' }, { id: 'slow' })
  await program.prints(['sending slow.'])
  program.child.kill('SIGTERM')
  await mail.add({ to: 'late' }, { id: 'late', delayMs: 7_000 })
  assert.equal(await program.ended, STATUS_AFTER_SIGTERM, program.output)
  assert.deepEqual(program.output.match(/\w+ (slow|late)\./g), ['sending slow.', 'sent slow.'])
  const { state, deliveries } = await mail.get('slow')
  assert.deepEqual({ state, deliveries }, { state: 'done', deliveries: 1 })
}

async function callsEachKind(client): Promise<void> {
  const item = { price: 3 }
  for (const [queue, data, result] of [
    ['list', [item, item], 3],
    ['job', [item], 'job 3'],
    ['future', 3, 4],
    ['inherited', item, 'Item[price=3]'],
    ['cached', item, 1],
    ['cached', item, 1],
    ['interface', item, 'advised 3'],
  ])
    assert.equal(await client.queue(queue).run(data), result, queue)
  const future = client.queue('future')
  await assert.rejects(future.run(-1, { id: 'bad' }), { why: 'dead', message: /negative price/ })
  assert.equal((await future.get('bad')).deliveries, 1)
  const { settings, partitions } = await client.queue('list').describe()
  assert.partialDeepStrictEqual(settings, { leaseMs: 7_000, timeoutMs: 120_000, maxDeliveries: 9 })
  assert.equal(partitions.length, 2)
}

async function namesCauses(launch: Launch, client, address: string, dead: string): Promise<void> {
  await client.command('ACL', 'SETUSER', 'bob', 'on', '>secret', '~*', '+@all')
  const bob = ['slotcast.user=bob', 'slotcast.password=secret']
  const lazily = 'slotcast.connect-lazily=true'
  const bundle = `spring.ssl.bundle.pem.own.truststore.certificate=file:${tls.ca}`
  const file = join(tls.ca, '../password')
  writeFileSync(file, 'secret\n')
  const kubernetes = [
    'PORT=tcp://10.0.0.1:7101',
    'TLS_PORT=tcp://10.0.0.2:7101',
    'TLS_PORT_7101_TCP_ADDR=10.0.0.2',
    'TLS_SERVICE_HOST=10.0.0.2',
    'TLS_PROXY_SERVICE_PORT_GRPC=7101',
    'NODE_TLS_CA=ca.pem',
  ].map(variable => `env SLOTCAST_${variable}`)
  const cases = [
    [
      /^failed.*SLOTCAST_TLS_CA_FILE, SLOTCAST_TLS_ENABLE\b/,
      'Good',
      'env SLOTCAST_TLS_ENABLE=true',
      `env SLOTCAST_TLS_CA_FILE=${tls.ca}`,
    ],
    [/^failed.*slotcast\.tls\.enable\b/, 'Good', '-Dslotcast.tls.enable=true'],
    [/^failed.*SLOTCAST_TLS_ENABLED/, 'Good', '-DSLOTCAST_TLS_ENABLED=true'],
    [/^failed.*certif/, 'Good', 'env SLOTCAST_TLS_ENABLED=true'],
    [/^UP/, 'Unproxied', ...kubernetes, `env SLOTCAST_PASSWORD_FILE=${file}`, 'slotcast.user=bob'],
    [/^failed.*WRONGPASS/, 'Good', 'slotcast.user=bob', `env SLOTCAST_PASSWORD_FILE=${tls.ca}`],
    [/^failed.*password-file absent/, 'Good', 'slotcast.password-file=absent'],
    [/^UP/, 'Good', ...bob, 'slotcast.password-file=absent'],
    [/^UP/, 'Good', `slotcast.tls.ca=${tls.ca}`],
    [/^UP/, 'Good', 'slotcast.tls.bundle=own', bundle],
    [/^failed.*certif/, 'Good', 'slotcast.tls.enabled=true'],
    [/^failed.*absent\.pem/, 'Good', 'slotcast.tls.ca=absent.pem'],
    [/^failed.*slotcast\.ssl/, 'Good', 'slotcast.ssl=true'],
    [new RegExp(`^failed.*${dead}.*refused`), 'Good', `slotcast.address=${dead}`],
    [/^failed.*WRONGPASS/, 'Good', ...bob, 'slotcast.password=wrong'],
    [/^failed.*needs slotcast\.password/, 'Good', 'slotcast.user=bob'],
    [/^failed.*Good\.handle.*concurrency.*many/, 'Good', 'threads=many'],
    [/^failed.*Two\.handle.*one parameter/, 'Two'],
    [/^failed.*Detached\.handle.*@Async/, 'Detached'],
    [/^failed.*Reactive\.handle.*Publisher/, 'Reactive'],
    [/^DOWN.*Good\.handle has ended.*NOPERM/, 'Revoked', ...bob],
    [/^failed.*Good\.handle.*NOPERM/, 'Good', ...bob],
    [/^UP/, 'Good', ...bob, 'slotcast.auto-startup=false'],
    [/^DOWN.*WRONGPASS/, 'Good', ...bob, 'slotcast.password=wrong', 'slotcast.auto-startup=false'],
    [/^DOWN.*has ended.*WRONGPASS/, 'Good', ...bob, 'slotcast.password=wrong', lazily],
  ] as const
  const args = cases.map(([, bean, ...rest]) =>
    [bean, `slotcast.address=${address}`, ...rest].join('\n'),
  )
  using starts = launch(['starts.Starts', ...args])
  await starts.prints([`start ${cases.length - 1}: `])
  assert.equal(await starts.ended, 0, starts.output)
  const outcomes = starts.output.match(/(?<=^start \d+: ).*/gm)
  for (const [i, [wanted]] of cases.entries()) assert.match(outcomes[i], wanted)
  assert.match(starts.output, /WARN.*Unproxied\.handle is @Transactional.*COMMIT HALF/)
}

async function passes(launch: Launch, main: string, address: string): Promise<void> {
  using program = launch([main, address])
  assert.equal(await program.ended, 0, program.output)
  assert.doesNotMatch(program.output, /COMMIT HALF/)
}

for (const version of variants(['4.2.1', '3.5.16']))
  test(`an application of Spring Boot ${version}`, { skip, timeout, concurrency: 3 }, async t => {
    const hasJackson3 = !version.startsWith('3.')
    const pom = read('spring/pom.xml').replace(/(?<=<version>)[^<]+/, version)
    const pomOf3 = pom
      .replace(/<!-- Spring Boot 4 -->.*?<\/dependency>/s, '')
      .replace('starter-webmvc', 'starter-web')
    const files = {
      'pom.xml': hasJackson3 ? pom : pomOf3,
      'src/main/java/shop/Manual.java': MANUAL,
      'src/main/java/Expect.java': read('java/src/main/java/checks/Expect.java'),
      'src/main/java/JsonChecks.java': read('java/src/main/java/checks/JsonChecks.java'),
      ...(!hasJackson3 && { 'src/main/java/mapping/Mapping.java': '' }),
    }
    const launchWithWeb = build('spring', files, join(EXAMPLE, 'src/main/java'))
    const launch: Launch = (args, without = JARS_OF_EXAMPLE) =>
      launchWithWeb(args, new RegExp(`${JARS_OF_EXAMPLE.source}|${without.source}`))
    const example = [
      'example.Application',
      `--spring.config.location=file:${EXAMPLE}/src/main/resources/`,
      `--spring.sql.init.schema-locations=file:${EXAMPLE}/src/main/resources/schema.sql`,
    ]
    await withCluster(async (cluster: LocalCluster, client, address: string) => {
      using shop = launch(
        ['shop.Shop', `--slotcast.address=${address}`],
        /actuator|health|micrometer|opentelemetry|spring-(tx|jdbc|web|boot-jackson)|jackson-\w+-3/,
      )
      await shop.prints(['sent ann.'])
      await t.test('calls generic, inherited and proxied methods', () => callsEachKind(client))
      await t.test('does all jobs while a primary stays down', () =>
        outlastsPrimary(cluster, client, shop),
      )
      const alive = cluster.grpcAddress(await cluster.leaderOf('starts'))
      const dead = cluster.grpcAddress(cluster.nodes.find(node => !node.isRunning).number)
      await Promise.all([
        t.test('finishes its job after SIGTERM, before beans are destroyed', async () => {
          await finishesAtSigterm(client, shop)
          assert.match(shop.output, /sent slow\..*destroyed\./s)
        }),
        t.test('runs the example, which starts before its broker and stops gracefully', () =>
          checkSpringExample(
            args => launchWithWeb([...example, ...args], /tracing|opentelemetry/),
            client,
            alive,
          ),
        ),
        t.test('names why it cannot start, or is unhealthy', { skip: ONLY_FULL }, () =>
          namesCauses(launch, client, alive, dead),
        ),
        t.test('rolls back, interrupts and limits the jobs of advised methods', () =>
          passes(launch, 'bank.Bank', alive),
        ),
        t.test('runs workers within its middleware, in the trace of their producer', () =>
          passes(launch, 'observed.Observed', alive),
        ),
        t.test('traces a request through the outbox', { skip: POSTGRES.missing }, () =>
          withOutbox(async database => {
            using shop = launchWithWeb(['outbox.OutboxShop', alive, jdbcUrlOf(database)])
            await checkShop(shop, database, client, alive, { hasLinks: false })
          }),
        ),
        t.test('gives each job its own MDC, and stores its adds when it is closed', () =>
          passes(launch, 'closing.Closing', alive),
        ),
        hasJackson3 &&
          t.test('gives each type to its version of Jackson', () =>
            passes(launch, 'mapping.Mapping', alive),
          ),
        t.test('runs the plain Java of the page', async () => {
          using manual = launch(['shop.Manual', alive])
          assert.equal(await manual.ended, 0, manual.output)
          assert.match(manual.output, /^49$/m)
        }),
      ])
    })
  })

test('the jar of examples/spring', { skip: skip || ONLY_FULL, timeout }, async () => {
  const java = ['java', ...JVM_FLAGS, '-jar', join(buildJavaProject(EXAMPLE), 'target/orders.jar')]
  await withCluster((_cluster, client, address: string) =>
    checkSpringExample(args => new Watched([...java, ...args]), client, address),
  )
})

test('the section on Spring Boot begins with the code of examples/spring', () => {
  const [page] = read('../../../docs/web-frameworks.md').split(
    '\n### Adding a job in a transaction',
  )
  const blocks = Array.from(page.matchAll(/```java\n(.*?)```/gs), ([, code]) => code)
  const classOf = (name: string) =>
    readFileSync(join(EXAMPLE, `src/main/java/example/${name}.java`), 'utf8').replace(
      /^.*?^@/ms,
      '@',
    )
  assert.deepEqual(blocks, ['Warehouse', 'Orders'].map(classOf))
})

test('a Kotlin program outlasts a primary, and finishes its job after SIGTERM', {
  skip: skip || ONLY_FULL,
  timeout,
}, async () => {
  const launch = build('kotlin', { 'src/main/kotlin/Main.kt': KOTLIN })
  await withCluster(async (cluster: LocalCluster, client, address: string) => {
    using program = launch(['MainKt', address])
    await outlastsPrimary(cluster, client, program)
    await finishesAtSigterm(client, program)
  })
})
