// Loaded into a node with --import: answers for names that end in `.test`, from the file `names.json` beside the node's
// configuration. As in libuv, two lookups run at a time, and none can be cancelled.

import dns from 'node:dns'
import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

const { lookup } = dns
const queue = []
let running = 0

function next() {
  if (running === 2 || queue.length === 0) return
  const { host, all, done } = queue.shift()
  const { ms, addresses } = JSON.parse(
    readFileSync(join(dirname(process.argv.at(-1)), 'names.json'), 'utf8'),
  )[host]
  running += 1
  setTimeout(() => {
    running -= 1
    next()
    if (addresses.length === 0)
      done(Object.assign(new Error(`getaddrinfo EAI_AGAIN ${host}`), { code: 'EAI_AGAIN' }))
    else if (all)
      done(
        null,
        addresses.map(address => ({ address, family: 4 })),
      )
    else done(null, addresses[0], 4)
  }, ms)
}

dns.lookup = (host, options, done) => {
  if (!host.endsWith('.test')) return lookup(host, options, done)
  queue.push({ host, all: options.all, done })
  next()
}
