// Stands before a port, and stops passing on what clients send after some bytes. So a test can kill a client in the
// middle of its work, however fast that is.

import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Server } from 'node:net'

export class NarrowGate {
  /** What may still pass. A connection that was stopped stays so. */
  bytesLeft = Infinity
  readonly #server: Server

  private constructor(port: number) {
    this.#server = createServer({ noDelay: true }, client => {
      const node = connect({ port, host: '127.0.0.1', noDelay: true })
      let isStopped = false
      client.on('data', bytes => {
        this.bytesLeft -= bytes.length
        isStopped ||= this.bytesLeft < 0
        if (!isStopped) node.write(bytes)
      })
      client.on('error', () => {}).on('close', () => node.destroy())
      node.on('error', () => client.destroy()).pipe(client)
    })
  }

  static async before(port: number): Promise<NarrowGate> {
    const gate = new NarrowGate(port)
    await once(gate.#server.unref().listen(0, '127.0.0.1'), 'listening')
    return gate
  }

  get address(): string {
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }
}
