// A bare redis-server as a contender.

import type { Contender, Driven } from './contender.ts'
import type { RedisServer } from './redis.ts'

export type Drive = (seconds: number, port: number) => Promise<Driven>

export function redisContender(server: RedisServer, drive: Drive): Contender {
  return {
    name: 'redis',
    processes: () => [{ name: 'redis', pid: server.pid }],
    drive: seconds => drive(seconds, server.port),
    hold: () => process.kill(server.pid, 'SIGSTOP'),
    release: () => process.kill(server.pid, 'SIGCONT'),
  }
}
