// Relays on 127.0.0.1 that carry all traffic between the servers of a cluster, so that one can be cut off without root.
//
// Unlike the switchboard, they know no protocol: /proc tells which process has opened a connection.

import { once } from 'node:events'
import { readdirSync, readlinkSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { connect, createServer, type Server, type Socket } from 'node:net'

type Relay = { readonly server: number; readonly port: number; readonly listener: Server }
type Link = {
  /** The server that was called. */
  readonly server: number
  readonly caller: Socket
  readonly callee: Socket
  isCut: boolean
}

export class Network {
  readonly #pids: () => ReadonlyMap<number, number>
  readonly #relays: Relay[] = []
  readonly #links = new Set<Link>()
  /** The server that is cut off; 0: none. */
  #alone = 0
  /** The latest reading of the kernel's table of sockets. */
  #table: Promise<string> = Promise.resolve('')
  #isTableQueued = false

  /** @param pids the process of each running server */
  constructor(pids: () => ReadonlyMap<number, number>) {
    this.#pids = pids
  }

  /** Once `server` is admitted, connections to `port` are passed on to its `ownPort`. */
  relay(server: number, port: number, ownPort: number): void {
    const listener = createServer({ noDelay: true }, from => this.#accept(from, server, ownPort))
    this.#relays.push({ server, port, listener })
  }

  async admit(server: number): Promise<void> {
    for (const { listener, port } of this.#relaysOf(server))
      await once(listener.listen(port, '127.0.0.1'), 'listening')
  }

  /** Connections to `server` are refused, as they are when its process has ended. */
  refuse(server: number): void {
    for (const { listener } of this.#relaysOf(server)) listener.close()
  }

  /** The links of `server` lose all bytes in both directions, and stay open. */
  async cutOff(server: number): Promise<void> {
    this.#alone = server
    await this.#cut([...this.#links])
  }

  /** Closes the links that were cut, so their servers open new ones. */
  heal(): void {
    for (const link of this.#links) if (link.isCut) this.#end(link)
    this.#alone = 0
  }

  close(): void {
    for (const link of this.#links) this.#end(link)
    for (const { listener } of this.#relays) listener.close()
  }

  #relaysOf(server: number): Relay[] {
    return this.#relays.filter(relay => relay.server === server)
  }

  /** Marks those of `links` that lead to or from the server that is cut off. */
  async #cut(links: readonly Link[]): Promise<void> {
    const table = await this.#readTable()
    if (this.#alone === 0) return
    const owners = new Map(
      [...this.#pids()].flatMap(([server, pid]) => filesOf(pid).map(file => [file, server])),
    )
    for (const link of links) {
      const origin = owners.get(socketOf(link.caller, table))
      link.isCut = link.server === this.#alone || origin === this.#alone
      // An unknown caller has usually gone. If not, it connects again, and no byte slips through.
      if (origin === undefined && !link.isCut) this.#end(link)
    }
  }

  /**
   * A reading that begins after this call. It can take long, so callers share it, and it must not block the relays:
   * servers would time out and connect again, which needs further readings.
   */
  #readTable(): Promise<string> {
    if (this.#isTableQueued) return this.#table
    this.#isTableQueued = true
    this.#table = this.#table.then(() => {
      this.#isTableQueued = false
      return readFile('/proc/net/tcp', 'latin1')
    })
    return this.#table
  }

  #end(link: Link): void {
    this.#links.delete(link)
    link.caller.destroy()
    link.callee.destroy()
  }

  #accept(caller: Socket, server: number, ownPort: number): void {
    const callee = connect({ port: ownPort, host: '127.0.0.1', noDelay: true })
    const link = { server, caller, callee, isCut: false }
    this.#links.add(link)
    this.#carry(link, caller, callee)
    this.#carry(link, callee, caller)
    link.isCut = server === this.#alone
    if (this.#alone === 0 || link.isCut) return
    // No byte passes until the caller is known.
    for (const socket of [caller, callee]) socket.pause()
    void this.#cut([link]).then(() => {
      for (const socket of [caller, callee]) socket.resume()
    })
  }

  #carry(link: Link, from: Socket, to: Socket): void {
    from.on('data', bytes => link.isCut || to.write(bytes))
    from.on('error', () => {})
    from.on('close', () => {
      if (link.isCut) return
      this.#links.delete(link)
      // What a killed server has sent still arrives.
      to.destroySoon()
    })
  }
}

/** The name that the other end of `accepted` has among the open files of its process. */
function socketOf(accepted: Socket, table: string): string {
  const hex = (port = 0): string => port.toString(16).toUpperCase().padStart(4, '0')
  const ends = `:${hex(accepted.remotePort)} \\w+:${hex(accepted.localPort)}`
  // State 01 is ESTABLISHED. The inode is the sixth column after it.
  const row = new RegExp(`${ends} 01(?: +\\S+){5} +(\\d+)`)
  return `socket:[${row.exec(table)?.[1]}]`
}

function filesOf(pid: number): string[] {
  const directory = `/proc/${pid}/fd`
  const files = unlessGone(() => readdirSync(directory)) ?? []
  return files.flatMap(fd => unlessGone(() => readlinkSync(`${directory}/${fd}`)) ?? [])
}

/** Processes end and close files while /proc is read. */
function unlessGone<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}
