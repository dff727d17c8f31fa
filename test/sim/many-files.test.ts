// Hundreds of small extents are copied in batches, so the time depends on their bytes and not on round trips.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { verify } from '../../src/backup/restore/verify.ts'
import { decodeMessage } from '../../src/control/extents/message.ts'
import { requesterOf } from '../../src/control/moves/step-proposer.ts'
import { closeCommand } from '../../src/machine/stream/extents/closing.ts'
import { BackupScenario } from './backup-scenario.ts'
import { ExtentScenario, FOLLOWER, LEADER, OTHER, STREAM } from './extent-scenario.ts'
import { setBlockEntries } from './extent-steps.ts'
import { type MoveScenario, SOURCE, TARGET } from './move-scenario.ts'
import { PLAIN_KNOBS } from './scenario.ts'

const FILES = 400
const STORAGE = { ...PLAIN_KNOBS.storage, logTailBytes: 0, spanBytes: undefined }

const newStory = (name: string) => new ExtentScenario(name, STORAGE, { blockEntries: 1 })

/** Makes a file of each of the first `count` entries, as a leader that is short of memory would. */
function close(story: MoveScenario, count: number): void {
  const leader = story.replica(LEADER, SOURCE)
  for (let i = 0; i < count; i += 1) {
    const command = closeCommand(STREAM, `${i}`.padStart(16, '0'), 1)
    story.cluster.machine(LEADER).process?.run(() =>
      leader?.requests.propose(
        requesterOf(() => {}),
        0,
        command,
        null,
        false,
      ),
    )
  }
  const hasAll = (id: number): boolean => story.node(id).storage.extents.count === count
  story.until('the files are written', () => story.running.every(hasAll))
}

function addFiles(story: ExtentScenario, count: number): void {
  story.append(count + 1)
  close(story, count)
}

test('a backup asks for many files at once, and waits for the repair of one among them', async () => {
  const story = new BackupScenario('many files', { storage: STORAGE, blockEntries: 1 })
  for (const node of story.running) setBlockEntries(story.cluster, node)
  const transaction = new Array(FILES + 1).fill(['XADD', STREAM, '*', 'v', '.'.repeat(100)])
  story.ask(story.client(), ['EXEC'], { key: STREAM, transaction })
  close(story, FILES)
  for (const { id, disk } of story.cluster.machines) {
    const files = disk.paths().filter(path => path.endsWith('.ext'))
    story.say(story.line(id), 'SAVE')
    disk.flipBit(files.sort()[50 * id] as string, 8 * 80)
    story.cluster.extents.damaged(id)
  }
  const agent = story.agent()
  const { ask } = agent.ports
  let reads = 0
  agent.ports.ask = (address, words) => {
    reads += Number(words[0] === 'BASE' && words.length === 4)
    return ask(address, words)
  }
  await story.run(agent.round(true))
  assert.ok(reads > FILES / 32 && reads < FILES / 16, `${reads} reads`)
  const { damage, isCurrent } = await verify(story.catalog, true, () => {})
  assert.deepEqual({ damage, isCurrent }, { damage: [], isCurrent: true })
})

test('a follower asks for sixteen small files before the first has come', () => {
  const story = newStory('many downloads')
  story.leaveBehind(() => addFiles(story, 50))
  const asked = new Set<string | undefined>()
  story.cluster.network.filters.push((_from, _to, envelope) => {
    for (const bytes of envelope.extents ?? []) asked.add(decodeMessage(bytes)?.name)
    return envelope.extents ? null : envelope
  })
  story.cluster.start(FOLLOWER)
  story.until('it asks', () => asked.size > 0)
  story.pass(500)
  assert.equal(asked.size, 16)
  story.cluster.network.filters.pop()
  story.end()
})

test('a node that has lost all files gets them back, although it starts alone', () => {
  const story = newStory('many repairs')
  addFiles(story, 100)
  story.save()
  const extents = story.extentsAt(FOLLOWER)
  for (const extent of extents) story.damage(FOLLOWER, extent, 'file')
  for (const node of story.running) story.cluster.crash(node, 'kill')
  story.cluster.start(FOLLOWER)
  story.pass(2_000)
  assert.equal(story.node(FOLLOWER).extents.unrepaired, extents.length)
  for (const node of [LEADER, OTHER]) story.cluster.start(node)
  story.until('all are back', () => story.node(FOLLOWER).extents.repairs.size === 0)
  story.end()
})

test('a move sends many files in one fill, and no faster than the target writes them', () => {
  const story = newStory('many moves')
  addFiles(story, FILES)
  story.disk(OTHER).faults.latency = () => 2
  const { ownership } = story.machineAt(OTHER, TARGET)
  let unwritten = 0
  story.begin()
  story.until('all files have arrived', () => {
    const arrived = ownership.importing?.extents ?? []
    unwritten = Math.max(unwritten, arrived.filter(({ image }) => image !== null).length)
    return arrived.length === FILES
  })
  assert.equal(ownership.importing?.fills, Math.ceil(FILES / 32))
  assert.ok(unwritten <= FILES / 2, `${unwritten} files have waited`)
  story.finishMove()
  story.end()
})
