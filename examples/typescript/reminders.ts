// Reminders that wait in the broker until they are due. Every fifth is cancelled before that, and a recurring entry
// starts a report. The program keeps no timer, so a restart of it would lose none of them.
//
//   bin/node examples/typescript/reminders.ts [address] [number of reminders]

import { begin, each, until } from './begin.ts'

const { client, count, name, end } = await begin(50)
const reminders = name('reminders', 'later')
const DAY_MS = 86_400_000
let due = 0
let reports = 0

const done = new AbortController()
async function remind(): Promise<void> {
  const options = { group: 'notify', consumer: 'w1', streams: [reminders], signal: done.signal }
  for await (const delivery of client.consume(options)) {
    if (delivery.entry.get('kind') === 'report') reports += 1
    else due += 1
    void delivery.ack()
  }
}
await client.groups.configure(reminders, 'notify', { leaseMs: 30_000 })
const reminding = remind()

// A real rule could be '0 9 * * 1-5 Europe/Berlin'. Every start of a program may send it: its name exists only once.
const every = { name: 'report', rule: 200 }
const rule = await client.streams.append(reminders, { kind: 'report' }, { every })

let cancelled = 0
await each(count, async user => {
  const fields = { kind: 'reminder', user }
  if (user % 5 < 4) await client.streams.append(reminders, fields, { delayMs: 100 + (user % 300) })
  else {
    // This user pays today, and needs no reminder tomorrow.
    const id = await client.streams.append(reminders, fields, { at: Date.now() + DAY_MS })
    if (await client.streams.cancel(reminders, id)) cancelled += 1
  }
})

await until(() => due + cancelled >= count && reports >= 2)
await client.streams.cancel(reminders, rule)
done.abort()
await reminding
console.log(`${reports} reports started`)
console.log(`${count} reminders set, ${cancelled} cancelled, ${due} delivered`)
await end()
