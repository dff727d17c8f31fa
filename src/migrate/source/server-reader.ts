// Reads one database of one server of the source, and connects again if the server has closed an idle connection.

import { OperationalError } from '../../base/errors.ts'
import type { RespValue } from './reply-parser.ts'
import type { RespClient, Word } from './resp-client.ts'
import type { Source } from './source.ts'

/** Its methods are those of `RespClient`, for commands that may be repeated. */
export class ServerReader {
  readonly #source: Source
  readonly #address: string
  readonly #database: number
  #client: Promise<RespClient> | null = null
  #run: string | undefined
  #isClosed = false

  constructor(source: Source, address: string, database: number) {
    this.#source = source
    this.#address = address
    this.#database = database
  }

  send(args: readonly Word[]): Promise<RespValue> {
    return this.#read(client => client.send(args))
  }

  info(section: string): Promise<Map<string, string>> {
    return this.#read(client => client.info(section))
  }

  close(): void {
    this.#isClosed = true
    this.#client?.then(
      client => client.close(),
      () => {},
    )
  }

  async #read<T>(ask: (client: RespClient) => Promise<T>): Promise<T> {
    this.#client ??= this.#open()
    const used = this.#client
    const client = await used
    try {
      return await ask(client)
    } catch (error) {
      if (!client.isClosed || this.#isClosed) throw error
      if (this.#client === used) this.#client = this.#open()
      return ask(await this.#client)
    }
  }

  async #open(): Promise<RespClient> {
    const client = await this.#source.connect(this.#address)
    try {
      const run = (await client.info('server')).get('run_id')
      this.#run ??= run
      // In another process, the cursor of a scan would pass over keys.
      if (run !== this.#run)
        throw new OperationalError('PEER', `${this.#address} has restarted: try again`)
      if (this.#database !== 0) await client.call('SELECT', this.#database)
      return client
    } catch (error) {
      client.close()
      throw error
    }
  }
}
