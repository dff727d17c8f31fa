// A dashboard: every viewer sees every event, and goes on where it was when a node dies. Alerts are of use only now:
// they are published, kept nowhere, and a viewer that may have missed some is told so.
//
//   bin/node examples/typescript/dashboard.ts [address] [number of events]

import { setTimeout as sleep } from 'node:timers/promises'
import { begin, each } from './begin.ts'

const { client, count, name, end } = await begin(500)
const streams = ['events:web', 'events:shop', 'events:billing'].map(base => name(base))

async function view(viewer: string): Promise<void> {
  let seen = 0
  if (count > 0)
    for await (const _event of client.tail({ streams, from: '0' })) {
      seen += 1
      if (seen === count) break
    }
  console.log(`${viewer} saw ${seen} events`)
}

const load = name('alerts:load')
const alerts = client.subscribe({ patterns: [load.replace('load', '*')] })
let shown = 0
async function watch(): Promise<void> {
  for await (const alert of alerts) {
    if (alert.type === 'gap') console.log('alerts may be missing: look at the whole state again')
    else shown += 1
  }
}

const viewing = ['left screen', 'right screen'].map(view)
const watching = watch()
await alerts.ready
let published = 0
await each(count, async i => {
  await client.streams.append(streams[i % streams.length] as string, { n: i })
  if (i % 100 > 0) return
  await client.publish(load, `${i} events`)
  published += 1
})
await Promise.all(viewing)
// They come within milliseconds, or never.
for (let waits = 0; shown < published && waits < 100; waits += 1) await sleep(10)
await alerts.stop()
await watching
console.log(`${published} alerts published, ${shown} shown`)
console.log(`${count} events written`)
await end()
