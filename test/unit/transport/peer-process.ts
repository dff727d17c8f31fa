// A peer in a process of its own, to be stopped and killed by a test: peer-process.ts ID PORT...

import { append, End } from './end.ts'

const [id, ...ports] = process.argv.slice(2).map(Number)
const end = new End(id ?? 0, ports)
end.open().catch((error: unknown) => {
  console.error(error)
  process.exit(1)
})
process.on('disconnect', () => process.exit(0))
process.on('message', async ({ index, stops }: { index: number; stops?: boolean }) => {
  await end.until(() => end.events.includes('up 1'))
  await new Promise(resolve => setImmediate(resolve))
  end.door.send(1, append(index))
  if (!stops) return
  end.door.flush()
  process.kill(process.pid, 'SIGSTOP')
})
