// The memory limit of this process's cgroup and of those above it. Node.js reads only the first, and so misses a limit
// on a systemd slice or a pod.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'

/** `0::PATH` for cgroup v2, `N:CONTROLLERS:PATH` for v1. */
const MEMBERSHIP = /^\d+:([^:\n]*):(\/.*)$/gm

/** @param root of the file system @returns the lowest limit in bytes; Infinity: there is none */
export function cgroupMemory(root = '/'): number {
  let lowest = Infinity
  for (const [, controllers = '', path = ''] of textOf(join(root, 'proc/self/cgroup')).matchAll(
    MEMBERSHIP,
  )) {
    const isV2 = controllers === ''
    const steps = path.split('/').filter(step => step !== '')
    // With `..` the process is outside the cgroups that it can see.
    if (steps.includes('..') || !(isV2 || controllers.split(',').includes('memory'))) continue
    for (let depth = 0; depth <= steps.length; depth += 1) {
      const directory = join(
        root,
        'sys/fs/cgroup',
        isV2 ? '' : 'memory',
        steps.slice(0, depth).join('/'),
      )
      for (const file of isV2 ? ['memory.max', 'memory.high'] : ['memory.limit_in_bytes'])
        lowest = Math.min(lowest, Number(textOf(join(directory, file))) || Infinity)
    }
  }
  return lowest
}

/** Empty if the file cannot be read, as on systems without cgroups. */
function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}
