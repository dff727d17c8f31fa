// Logs in to PostgreSQL on an open socket, in the ways that require_auth and channel_binding allow.

import type { Socket } from 'node:net'
import { join } from 'node:path'
import { TLSSocket } from 'node:tls'
import pg from 'pg'
import { type Host, spellingsOf } from './database-hosts.ts'
import type { Settings } from './database-url.ts'
import { passwordIn } from './password-file.ts'
import { refuse } from './url-parameters.ts'

const METHODS = ['password', 'md5', 'gss', 'sspi', 'scram-sha-256', 'oauth', 'none']
const METHOD_OF_MESSAGE = new Map([
  ['authenticationCleartextPassword', 'password'],
  ['authenticationMD5Password', 'md5'],
  ['authenticationSASL', 'scram-sha-256'],
])
/** The limit of `pg` is below the counts that guides on passwords advise. This many take a few seconds. */
const SCRAM_ITERATIONS_MAX = 10_000_000

type Message = { readonly name: string; readonly mechanisms?: readonly string[] }

/** The relay will not or cannot log in as the server asks. */
export class LoginFailure extends Error {}

export class DatabaseLogin {
  readonly #settings: Settings
  readonly #allowed: readonly string[]

  /** @throws OperationalError CONFIG */
  constructor(settings: Settings) {
    this.#settings = settings
    this.#allowed = allowedBy(settings.require_auth)
  }

  /** The caller destroys the socket if this fails. */
  logIn(socket: Socket, host: Host): Promise<pg.Client> {
    const { user, dbname: database, options, channel_binding: binding } = this.#settings
    const { application_name: name, fallback_application_name: fallback } = this.#settings
    const mayBind = socket instanceof TLSSocket && binding !== 'disable'
    // `pg` expects to open the socket itself.
    const connect = (): void => process.nextTick(() => socket.emit('connect'))
    const client = new pg.Client({
      ...{ host: host.name, port: host.port, user, database },
      ...{ ssl: false, sslnegotiation: 'postgres', enableChannelBinding: mayBind },
      ...{ scramMaxIterations: SCRAM_ITERATIONS_MAX },
      stream: () => Object.assign(socket, { connect }),
      password: () => this.#passwordFor(host),
    })
    // `pg` would fill each gap in this message from the variables of the process.
    const application_name = name || fallback || 'slotcast outbox'
    const startup = { user, database, application_name, ...(options && { options }) }
    Object.assign(client, { getStartupConf: () => startup })
    // The next query reports the loss of an idle connection.
    client.on('error', () => {})
    return new Promise((resolve, reject) => {
      const fail = (why: string): void => {
        reject(new LoginFailure(why))
        socket.destroy()
      }
      // This listener runs before `pg` answers a message, so no password follows a refusal.
      client.connection.on('message', this.#checker(mayBind, fail))
      client.connect().then(() => resolve(client), reject)
      // The parser of `pg` throws at a method such as GSSAPI, which would end the process.
      for (const parse of socket.listeners('data') as ((bytes: Buffer) => void)[])
        socket.off('data', parse).on('data', (bytes: Buffer) => {
          try {
            parse(bytes)
          } catch (error) {
            fail(
              `the server's login method or message is not supported: ${(error as Error).message}`,
            )
          }
        })
    })
  }

  #checker(mayBind: boolean, fail: (why: string) => void): (message: Message) => void {
    const mustBind = this.#settings.channel_binding === 'require'
    let method = 'none'
    let isBound = false
    let awaitsProof = false
    return ({ name, mechanisms }) => {
      const asked = METHOD_OF_MESSAGE.get(name)
      const isEnd = name === 'authenticationOk' || name === 'readyForQuery'
      // `pg` checks the proof in this message.
      if (name === 'authenticationSASLFinal') awaitsProof = false
      if (asked === undefined && !isEnd) return
      if (awaitsProof)
        return fail('the server did not finish SCRAM, so it may not know the password')
      if (asked !== undefined) {
        method = asked
        awaitsProof = mechanisms !== undefined
        isBound = mayBind && mechanisms?.includes('SCRAM-SHA-256-PLUS') === true
      }
      if (!this.#allowed.includes(method))
        fail(`the server's login method is "${method}", which require_auth does not allow`)
      else if (mustBind && !isBound)
        fail(
          `channel_binding=require needs SCRAM bound to TLS, but the server offers plain "${method}"`,
        )
    }
  }

  #passwordFor(host: Host): string {
    const { password, passfile, home, dbname, user } = this.#settings
    const wanted = [spellingsOf(host), [String(host.port)], [dbname], [user]]
    try {
      return password || passwordIn(passfile || join(home, '.pgpass'), wanted)
    } catch (error) {
      throw new LoginFailure((error as Error).message)
    }
  }
}

function allowedBy(list: string): readonly string[] {
  if (list === '') return METHODS
  const isNegated = list.startsWith('!')
  const words = list.split(',')
  const named = METHODS.filter(method => words.includes(isNegated ? `!${method}` : method))
  if (named.length !== words.length)
    refuse(
      `require_auth must list some of ${METHODS.join(', ')}, each once, and all or none with !`,
    )
  return isNegated ? METHODS.filter(method => !named.includes(method)) : named
}
