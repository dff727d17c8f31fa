import assert from 'node:assert/strict'
import { test } from 'node:test'
import { QueueRig } from './rig.ts'

const read = (consumer: string, count = 100): string =>
  `XREADGROUP GROUP g ${consumer} COUNT ${count} STREAMS s >`

/** The stream `s` with the entries 1-0 and so on, and the group `g`. */
function withGroup(entries: number, settings = ''): QueueRig {
  const rig = new QueueRig()
  rig.run('XGROUP CREATE s g 0 MKSTREAM')
  if (settings !== '') rig.run(`XGROUP CFGSET s g ${settings}`)
  for (let i = 1; i <= entries; i += 1) rig.run(`XADD s ${i}-0 n ${i}`)
  return rig
}

/** An entry arrives, and `consumer` finishes it. */
function work(rig: QueueRig, consumer: string): void {
  const id = rig.ask('XADD s * n 1')
  rig.run(read(consumer), `XACK s g ${id}`)
}

function block(rig: QueueRig, consumer: string): () => void {
  const client = rig.client()
  client.send(...`XREADGROUP GROUP g ${consumer} BLOCK 0 STREAMS s >`.split(' '))
  assert.deepEqual(client.heard, [])
  return () => client.close('it has died')
}

const stateOf = (rig: QueueRig): string | undefined => rig.groups('s')[0]?.state

test('a busy group and an idle one have no findings', () => {
  const rig = withGroup(0)
  rig.pass(100, () => {
    work(rig, 'w')
    assert.deepEqual([rig.causes(), stateOf(rig)], [[], 'flowing'])
  })
  rig.pass(600)
  assert.deepEqual([rig.causes(), stateOf(rig)], [[], 'idle'])
})

test('a dead worker is found at the threshold, while another one flows', () => {
  const rig = withGroup(3)
  rig.run(read('dead'))
  rig.pass(29, () => work(rig, 'alive'))
  assert.deepEqual(rig.causes(), [])
  // No command tells the tracker that the time has come.
  rig.pass(1)
  assert.deepEqual([rig.causes(), stateOf(rig)], [['silent-consumer 3 dead'], 'stuck'])
  rig.pass(630, () => work(rig, 'alive'))
  const { findings, stuck, warnings } = rig.findings()
  assert.deepEqual([stuck, warnings, findings[0]?.entryId], [1, 0, '1-0'])
  assert.equal(findings[0]?.text, '3 entries are waiting for dead, which was last seen 11 min ago')
  rig.run('XACK s g 1-0 2-0 3-0')
  assert.deepEqual(rig.causes(), [])
})

for (const settings of ['', 'MAXDELIVERIES 3'])
  test(`a worker that acknowledges its batch one by one is not stuck ${settings}`.trim(), () => {
    const rig = withGroup(20, settings)
    rig.run(read('w', 10))
    for (let i = 1; i <= 5; i += 1) {
      rig.pass(20, () => assert.deepEqual(rig.causes(), []))
      rig.run(`XACK s g ${i}-0`)
    }
    rig.pass(30)
    const dead = ['silent-consumer 5 w', 'no-consumer 10']
    assert.deepEqual(rig.causes(), dead)
    // An operator acknowledges some entries of the dead worker.
    rig.pass(2, () => rig.run('XACK s g 6-0'))
    rig.run('XACK s g 7-0')
    assert.deepEqual(rig.causes(), dead.with(0, 'silent-consumer 3 w'))
  })

test('a worker that reads far ahead and acknowledges steadily is not stuck', () => {
  const rig = withGroup(20)
  rig.run(read('w', 10))
  for (const ms of [1, 2, 3, 5, 4, 6, 7, 8, 9, 10, 12, 11]) {
    rig.pass(10, () => assert.deepEqual(rig.causes(), []))
    rig.run(`XACK s g ${ms}-0`, read('w', 1))
  }
  rig.pass(30, () => rig.run(read('w', 1)))
  assert.deepEqual(rig.causes(), ['unacknowledged 8 w'])
})

test('acknowledgements of later reads do not hide an entry that a worker has skipped', () => {
  const rig = withGroup(1)
  rig.run(read('w'))
  rig.pass(30, () => work(rig, 'w'))
  assert.deepEqual(rig.causes(), ['unacknowledged 1 w'])
})

test('entries that XCLAIM has made old count at once, and CONFIG SET changes the threshold', () => {
  const rig = withGroup(2)
  rig.run(read('w'), 'XCLAIM s g w 0 1-0 IDLE 20000 JUSTID')
  assert.deepEqual(rig.causes(), [])
  rig.run('CONFIG SET stuck-after-ms 20000')
  assert.deepEqual(rig.causes(), ['silent-consumer 2 w'])
  rig.run('CONFIG SET stuck-after-ms 20001')
  assert.deepEqual(rig.causes(), [])
})

test('a worker that reads, or is blocked, is alive but does not acknowledge', () => {
  const rig = withGroup(2)
  rig.run(read('w'))
  rig.pass(30, () => rig.run(read('w')))
  assert.deepEqual(rig.causes(), ['unacknowledged 2 w'])
  const die = block(rig, 'w')
  block(rig, 'other')
  rig.pass(60)
  assert.deepEqual(rig.causes(), ['unacknowledged 2 w'])
  die()
  assert.deepEqual(rig.causes(), ['silent-consumer 2 w'])
})

for (const [how, settings, again] of [
  ['XAUTOCLAIM', '', 'XAUTOCLAIM s g w 0 0'],
  ['XCLAIM', '', 'XCLAIM s g w 0 1-0'],
  ['a worker that restarts', '', 'XREADGROUP GROUP g w STREAMS s 0'],
  ['leases without a limit', 'LEASE 500 BACKOFF 0 0', read('w')],
  ['a worker that restarts and so escapes the limit', 'MAXDELIVERIES 2', 'XAUTOCLAIM s g w 0 0'],
] as const)
  test(`the fifth delivery by ${how} shows a poison entry`, () => {
    const rig = withGroup(1, settings)
    rig.run(read('w'))
    for (let deliveries = 1; deliveries < 5; deliveries += 1) {
      assert.deepEqual(rig.causes(), [])
      rig.pass(1)
      rig.run(again)
    }
    assert.deepEqual(rig.causes(), ['poison-entry 1 w'])
    const [group] = rig.groups('s')
    assert.equal(group?.findings[0]?.text, 'Entry 1-0 was delivered 5 times and never acknowledged')
  })

/** A worker has crashed six times on a batch of three, whose first entry is then set aside. */
function afterSetAside(): QueueRig {
  const rig = withGroup(3, 'BACKOFF 1000 10000')
  rig.run(read('w'), ...Array<string>(5).fill('XREADGROUP GROUP g w STREAMS s 0'))
  assert.deepEqual(rig.causes(), ['poison-entry 3 w'])
  rig.run('XNACK s g FATAL IDS 1 1-0')
  return rig
}

test('the rest of the batch of a poison entry gets one more delivery', () => {
  const rig = afterSetAside()
  assert.deepEqual(rig.causes(), ['dead-letters 1'])
  rig.run('XREADGROUP GROUP g w STREAMS s 0')
  assert.deepEqual(rig.causes(), ['dead-letters 1'])
  rig.run('XACK s g 2-0', 'XREADGROUP GROUP g w STREAMS s 0')
  assert.deepEqual(rig.causes(), ['poison-entry 1 w', 'dead-letters 1'])
})

test('an old dead letter hides no poison entry', () => {
  const rig = afterSetAside()
  const isPoisoned = () => rig.causes().includes('poison-entry 2 w')
  rig.pass(38)
  assert.equal(isPoisoned(), false)
  rig.pass(3)
  assert.equal(isPoisoned(), true)
})

test('an entry that a plain group has rejected is a poison entry', () => {
  const rig = withGroup(1)
  rig.run(read('w'), 'XNACK s g FATAL IDS 1 1-0')
  const texts = rig.findings().findings.map(({ text }) => text)
  assert.deepEqual(texts, ['Entry 1-0 was rejected by a consumer'])
})

test('an entry within its delivery limit is no poison entry, and then a dead letter', () => {
  const rig = withGroup(1, 'MAXDELIVERIES 7 BACKOFF 0 0')
  for (let i = 0; i < 7; i += 1) {
    rig.run(read('w'))
    assert.deepEqual(rig.causes(), [])
    rig.run('XNACK s g FAIL IDS 1 1-0')
  }
  const { stuck, warnings } = rig.findings()
  assert.deepEqual([rig.causes(), stuck, warnings], [['dead-letters 1'], 0, 1])
  rig.run('DEL {s}:dead:g')
  assert.deepEqual(rig.causes(), [])
})

test('a managed group has no findings within its lease and its backoff', () => {
  const rig = withGroup(2, 'LEASE 600000 BACKOFF 300000 300000')
  rig.run(read('slow', 1))
  rig.pass(599, () => assert.deepEqual(rig.causes(), []))
  rig.run(read('slow'), 'XACK s g 1-0', 'XNACK s g FAIL IDS 1 2-0')
  rig.pass(330, () => assert.deepEqual(rig.causes(), []))
  assert.deepEqual(rig.causes(), ['no-consumer 1'])
})

test('entries wait for no consumer since the time in their ID, or since they were found', () => {
  const rig = withGroup(2)
  rig.pass(30, () => assert.deepEqual(rig.causes(), []))
  assert.equal(
    rig.findings().findings[0]?.text,
    '2 entries are waiting, and the group has no consumer',
  )
  rig.run(read('w'), 'XACK s g 1-0 2-0')
  rig.pass(100)
  rig.run('XADD s * n 1')
  rig.pass(30)
  const [finding] = rig.findings().findings
  assert.equal(finding?.text, '1 entry is waiting, and no consumer has read for 2 min')
})

test('a reader that a rate keeps blocked is a consumer', () => {
  const rig = withGroup(3, 'RATE 1 3600000')
  rig.run(read('w'), 'XACK s g 1-0')
  const die = block(rig, 'w')
  rig.pass(60, () => assert.deepEqual(rig.causes(), []))
  assert.equal(stateOf(rig), 'behind')
  die()
  assert.deepEqual(rig.causes(), ['no-consumer 2'])
})

test('entries that were given back are found if nobody reads, or nobody claims', () => {
  const rig = withGroup(2)
  rig.run(read('w'))
  rig.pass(40)
  rig.run('XNACK s g SILENT IDS 2 1-0 2-0')
  assert.deepEqual(rig.causes(), ['no-consumer 2'])
  rig.pass(30, () => work(rig, 'w'))
  assert.deepEqual(rig.causes(), ['given-back 2'])
})

test('a pause is a warning that ends by itself', () => {
  const rig = withGroup(2, 'PAUSE 100000')
  rig.pass(100, () => assert.deepEqual(rig.causes(), ['paused 2']))
  assert.deepEqual(rig.causes(), ['no-consumer 2'])
})

test('lag that keeps growing is a warning until it falls', () => {
  const rig = withGroup(0)
  rig.broker.queues.start()
  const poll = 'XREADGROUP GROUP g w COUNT 1 NOACK STREAMS s >'
  const slowly = (): void => rig.run('XADD s * n 1', 'XADD s * n 1', poll)
  rig.pass(50, slowly)
  assert.deepEqual(rig.causes(), [])
  rig.pass(20, slowly)
  assert.deepEqual([rig.causes(), stateOf(rig)], [['growing-lag 70'], 'behind'])
  rig.pass(10, () => rig.run(poll))
  assert.deepEqual([rig.causes(), stateOf(rig)], [[], 'behind'])
})

test('a stuck group is not told to add consumers', () => {
  const rig = withGroup(1)
  rig.broker.queues.start()
  rig.run('XREADGROUP GROUP g dead STREAMS s >')
  const poll = 'XREADGROUP GROUP g w COUNT 1 NOACK STREAMS s >'
  rig.pass(70, () => rig.run('XADD s * n 1', 'XADD s * n 1', poll))
  assert.deepEqual(
    rig.causes().map(cause => cause.split(' ')[0]),
    ['silent-consumer'],
  )
})

test('lag from the time in which a group was stuck or paused does not count as growth', () => {
  const poll = 'XREADGROUP GROUP g w COUNT 1 NOACK STREAMS s >'
  for (const [cause, remedy] of [
    ['XREADGROUP GROUP g dead STREAMS s >', 'XACK s g 1-0'],
    ['XGROUP CFGSET s g PAUSE -1', 'XGROUP CFGSET s g PAUSE 0'],
  ] as const) {
    const rig = withGroup(1)
    rig.broker.queues.start()
    const slowly = (): void => rig.run('XADD s * n 1', 'XADD s * n 1', poll)
    rig.run(cause)
    rig.pass(70, slowly)
    rig.run(remedy)
    rig.pass(20, slowly)
    assert.deepEqual([rig.causes(), stateOf(rig)], [[], 'behind'], cause)
    rig.pass(20, slowly)
    assert.match(rig.causes().join(), /^growing-lag \d+$/, cause)
  }
})

test('a group has several findings, worst first, and names are safe in their texts', () => {
  const rig = withGroup(9, 'BACKOFF 0 0')
  const name = `\x1b[2J\xe2\x80\xae\n${'\xc3\xa4'.repeat(500)}`
  rig.run(read('w'), 'XNACK s g FATAL IDS 1 1-0', 'XCLAIM s g w 0 2-0 RETRYCOUNT 9')
  rig.ask('XCLAIM s g', name, '0', '3-0', 'IDLE', '60000')
  assert.deepEqual(rig.causes(), [
    `silent-consumer 1 ${name}`,
    'poison-entry 1 w',
    'dead-letters 1',
  ])
  const { findings, stuck, warnings } = rig.findings('COUNT 1')
  const shown = `"\\u001b[2J\\u202e\\n${'ä'.repeat(42)}"…`
  assert.deepEqual(
    [findings.map(({ text }) => text), stuck, warnings],
    [[`1 entry is waiting for ${shown}, which has not answered for 60 s`], 1, 0],
  )
})
