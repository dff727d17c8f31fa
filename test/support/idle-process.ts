// A fake process port: constant memory, and no CPU time.

import type { ProcessPort } from '../../src/base/process.ts'

export const idleProcess: ProcessPort = {
  pid: 1,
  os: 'Linux 6.1.0 x86_64',
  executable: '/usr/bin/node',
  engine: 'v24.0.0',
  machineBytes: 1 << 30,
  memoryBytes: 1 << 30,
  heapBytesMax: 1 << 30,
  dataBytesMax: 0,
  memory: () => ({ resident: 4096, heap: 512, heapReserved: 2048, buffers: 512 }),
  cpu: () => ({ user: 0, system: 0 }),
  collect: () => {},
  collectYoung: () => {},
  collectSoon: done => done(),
  release: () => null,
  allowGrowth: () => {},
  // The simulator also runs earlier builds.
  ...{ growFreely: () => {} },
  stall: () => {},
}
