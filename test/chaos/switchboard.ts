// Carries the links between the nodes of a local cluster, so that a test can cut a node off.
//
// A cut loses bytes without closing anything, as a broken cable does. Clients still reach the node.

import { once } from 'node:events'
import { connect, createServer, type Server, type Socket } from 'node:net'
import { callerIn } from '../support/peer-call.ts'

type Line = { readonly nodes: readonly number[]; readonly sockets: readonly Socket[] }

export class Switchboard {
  readonly #listeners = new Map<number, { readonly server: Server; readonly port: number }>()
  readonly #lines = new Set<Line>()
  /** The node that is cut off; 0: none. */
  #alone = 0

  /** Passes the links that others open at `port` on to `node`, which listens at `ownPort`. */
  async serve(node: number, port: number, ownPort: number): Promise<void> {
    const server = createServer({ noDelay: true }, caller => this.#accept(caller, node, ownPort))
    this.#listeners.set(node, { server, port })
    await once(server.listen(port, '127.0.0.1'), 'listening')
  }

  /** New links to `node` are refused, as they are when its process has ended. Other nodes then elect a leader at once. */
  refuse(node: number): void {
    this.#listeners.get(node)?.server.close()
  }

  /** Ends `refuse`. */
  admit(node: number): void {
    const listener = this.#listeners.get(node)
    listener?.server.listen(listener.port, '127.0.0.1')
  }

  cutOff(node: number): void {
    this.#alone = node
  }

  /** Lines that have lost bytes are closed, so their nodes open new ones. */
  heal(): void {
    for (const line of this.#lines) if (this.#isCut(line)) this.#end(line)
    this.#alone = 0
  }

  close(): void {
    for (const line of this.#lines) this.#end(line)
    for (const { server } of this.#listeners.values()) server.close()
  }

  #isCut({ nodes }: Line): boolean {
    return nodes.includes(this.#alone)
  }

  #end(line: Line): void {
    this.#lines.delete(line)
    for (const socket of line.sockets) socket.destroy()
  }

  #accept(caller: Socket, node: number, port: number): void {
    let bytes = Buffer.alloc(0)
    const listen = (more: Buffer): void => {
      bytes = Buffer.concat([bytes, more])
      const from = callerIn(bytes)
      if (from === null) return
      caller.off('data', listen)
      const callee = connect({ port, host: '127.0.0.1', noDelay: true })
      const line = { nodes: [node, from || node], sockets: [caller, callee] }
      this.#lines.add(line)
      if (!this.#isCut(line)) callee.write(bytes)
      this.#carry(line, caller, callee)
      this.#carry(line, callee, caller)
    }
    caller.on('data', listen).on('error', () => {})
  }

  #carry(line: Line, from: Socket, to: Socket): void {
    from.on('data', bytes => this.#isCut(line) || to.write(bytes))
    from.on('error', () => {})
    from.on('close', () => this.#isCut(line) || this.#end(line))
  }
}
