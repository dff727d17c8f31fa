// Facts about other processes: whether one is alive, has a file open or listens on a port, and its command line.
//
// They come from /proc on Linux and from `ps` and `lsof` elsewhere. If they are not available, because the process
// belongs to another user or a tool is missing, a live process that may be Slotcast counts as the owner of a file.

import { execFileSync } from 'node:child_process'
import {
  existsSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  statSync,
} from 'node:fs'
import { basename, dirname } from 'node:path'
import type { Address } from '../topology/slot-map.ts'

const COMMAND_LENGTH_MAX = 100
const TOOL_MS = 2000
/** The commands that write their process id into a file. */
const LOCKING_COMMANDS: ReadonlySet<string> = new Set(['node', 'dev', 'recover'])
const HAS_PROC = existsSync('/proc/self/fd')

/** Whether a process with this id exists, of any user. */
export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}

/** The command line of a process, or null if it is unknown. */
export function commandOf(pid: number): readonly string[] | null {
  try {
    const text = HAS_PROC
      ? readFileSync(`/proc/${pid}/cmdline`, 'utf8').replace(/\0+$/, '')
      : tool('ps', ['-o', 'args=', '-p', `${pid}`]).trim()
    return text === '' ? null : text.split(HAS_PROC ? '\0' : ' ')
  } catch {
    return null
  }
}

/** `process 123 (redis-server *:7001)`, on one line. */
export function describeProcess(pid: number): string {
  const [program, ...args] = commandOf(pid) ?? []
  if (program === undefined) return `process ${pid}`
  const command = [basename(program), ...args].join(' ').replace(/\s+/g, ' ').trim()
  const isLong = command.length > COMMAND_LENGTH_MAX
  return `process ${pid} (${isLong ? `${command.slice(0, COMMAND_LENGTH_MAX)}...` : command})`
}

/**
 * Whether `pid` is the process that wrote its id into the file at `path`. After a crash the id may belong to another
 * program. So it must have that file open, or be Slotcast with a file in the same directory open.
 */
export function holdsFile(pid: number, path: string): boolean {
  if (!isAlive(pid)) return false
  if (!HAS_PROC) return mayBeSlotcast(pid)
  try {
    const { dev, ino } = statSync(path)
    const beside = `${realpathSync(dirname(path))}/`
    return readdirSync(`/proc/${pid}/fd`).some(name => {
      const descriptor = `/proc/${pid}/fd/${name}`
      // Compare by inode: the process may run in a container, where its files have other paths.
      const open = statSync(descriptor, { throwIfNoEntry: false })
      if (open?.ino === ino && open.dev === dev) return true
      return linkOf(descriptor).startsWith(beside) && mayBeSlotcast(pid)
    })
  } catch {
    return isAlive(pid) && mayBeSlotcast(pid)
  }
}

/** Judges by the command line, which other users can read too. */
function mayBeSlotcast(pid: number): boolean {
  const command = commandOf(pid)
  // A hidden process 1 is the system's own. The id in the file is then that of a node in a container.
  if (command === null) return pid !== 1
  // `ps` splits a path that has spaces.
  const programs = HAS_PROC ? command.slice(0, 1) : command
  return (
    programs.some(word => basename(word).startsWith('node')) &&
    command.slice(1).some(word => LOCKING_COMMANDS.has(word))
  )
}

/** The process that listens on the port of `address`, as `process 123 (...)`, or `another program` if it is unknown. */
export function describeListener(address: Address): string {
  const pid = listenerOf(address)
  return pid > 0 ? describeProcess(pid) : 'another program'
}

/** Id of the process that listens on the port of `address`. 0: it is unknown. */
export function listenerOf({ port }: Address): number {
  try {
    return HAS_PROC
      ? listenerInProc(port)
      : Number.parseInt(tool('lsof', lsofWords(port)).slice(1), 10) || 0
  } catch {
    return 0
  }
}

/** Id of the parent of a process. 0: it is unknown. */
export function parentOf(pid: number): number {
  try {
    if (!HAS_PROC) return Number(tool('ps', ['-o', 'ppid=', '-p', `${pid}`]))
    return Number(/^PPid:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))?.[1] ?? 0)
  } catch {
    return 0
  }
}

function lsofWords(port: number): readonly string[] {
  return ['-nP', `-iTCP:${port}`, '-sTCP:LISTEN', '-Fp']
}

function tool(name: string, args: readonly string[]): string {
  const stdio = ['ignore', 'pipe', 'ignore'] as const
  return execFileSync(name, args, { encoding: 'utf8', timeout: TOOL_MS, stdio: [...stdio] })
}

const TCP_LISTEN = '0A'

/** Id of the process that listens on `port`. 0: none that this user may see. */
function listenerInProc(port: number): number {
  const sockets = new Set<string>()
  for (const table of ['/proc/net/tcp', '/proc/net/tcp6']) {
    if (!existsSync(table)) continue
    for (const line of readFileSync(table, 'latin1').split('\n').slice(1)) {
      // Columns: number, local address, remote address, state, five others, inode of the socket.
      const columns = line.trim().split(/\s+/)
      const local = Number.parseInt(columns[1]?.split(':')[1] ?? '', 16)
      if (columns[3] === TCP_LISTEN && local === port) sockets.add(`socket:[${columns[9]}]`)
    }
  }
  const pids = readdirSync('/proc').filter(name => /^\d+$/.test(name))
  return Number(pids.find(pid => opensOneOf(pid, sockets)) ?? 0)
}

function opensOneOf(pid: string, sockets: ReadonlySet<string>): boolean {
  try {
    return readdirSync(`/proc/${pid}/fd`).some(name =>
      sockets.has(linkOf(`/proc/${pid}/fd/${name}`)),
    )
  } catch {
    return false // The process has ended or belongs to another user.
  }
}

/** Target of a link. Empty if the link is gone. */
function linkOf(path: string): string {
  try {
    return readlinkSync(path)
  } catch {
    return ''
  }
}
