// Starts the three processes of the floor, and loads them with XADD.

import { join } from 'node:path'
import { freePortBase } from '../../test/support/ports.ts'
import { redisDrive, VALUE_BYTES } from '../bench-context.ts'
import { NODES } from '../cluster.ts'
import type { Contender } from '../contender.ts'
import { Service } from '../processes.ts'
import { xadd } from '../redis.ts'
import type { LinkKind } from './link.ts'

const PROGRAM = join(import.meta.dirname, 'main.ts')
const START_SECONDS = 20

/** The leader is the first process. */
type Floor = { readonly port: number; readonly services: readonly Service[] }

/** @param flags of Node.js */
export async function startFloor(
  directory: string,
  kind: LinkKind,
  flags: readonly string[] = [],
): Promise<Floor> {
  const offsets = Array.from({ length: NODES }, (_, i) => i)
  const port = (await freePortBase(NODES)) + 1
  const start = async (...ports: number[]): Promise<Service> => {
    const args = [PROGRAM, kind, join(directory, `floor-${ports[0]}.log`), ...ports.map(String)]
    const service = new Service('the floor', process.execPath, [...flags, ...args])
    await service.until(() => service.output.includes('ready'), START_SECONDS)
    return service
  }
  const ports = offsets.map(offset => port + offset)
  const followers = await Promise.all(ports.slice(1).map(own => start(own)))
  return { port, services: [await start(...ports), ...followers] }
}

export function floorContender(
  { port, services }: Floor,
  clients: number,
  pipeline: number,
): Contender {
  const drive = redisDrive(xadd('bench-floor', VALUE_BYTES), clients, pipeline)
  return {
    name: 'floor',
    processes: () => services.map(({ pid }, i) => ({ name: i === 0 ? 'leader' : 'follower', pid })),
    drive: seconds => drive(seconds, port),
    // It has no timers, so it does nothing without a load.
    hold: () => {},
    release: () => {},
  }
}
