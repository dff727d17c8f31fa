// A Redis Cluster client with its default options: redis-program.ts HOST
//
// It speaks as the programs of compat/grpc-clients/job-program.ts do. Its one order has the `words` of a command.

import { createInterface } from 'node:readline'
import { Cluster } from 'ioredis'

const tell = (event: string, values = {}): void => console.log(JSON.stringify({ event, ...values }))

const redis = new Cluster([{ host: process.argv[2], port: 7001 }], {
  redisOptions: { password: process.env.SLOTCAST_PASSWORD },
})
redis.on('error', error => console.error(String(error)))
redis.once('ready', () => tell('ready'))

createInterface(process.stdin).on('line', line => {
  const { tag, words } = JSON.parse(line)
  redis.call(words[0], words.slice(1)).then(
    value => tell('answered', { tag, value }),
    error => tell('refused', { tag, text: String(error) }),
  )
})
