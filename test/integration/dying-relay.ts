// A relay that is killed when it has appended its second round, before it acknowledges it.
//
//   node dying-relay.ts <seeds> <from> <to> <keepIds>

import { connect } from '../../src/client/index.ts'

const [seeds = '', from = '', to = '', keepIds] = process.argv.slice(2)
const client = await connect({ seeds: seeds.split(','), connectMs: 30_000 })
const execute = client.execute.bind(client)
let acks = 0
client.execute = (args, options) => {
  if (args[0] === 'XACK') acks += 1
  if (acks === 2) process.kill(process.pid, 'SIGKILL')
  return execute(args, options)
}
await client.relay({ from, to, keepIds: keepIds === 'true' }).done
