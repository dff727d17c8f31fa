// The servers that the parameters host, hostaddr and port name.

import { lookup } from 'node:dns/promises'
import { existsSync } from 'node:fs'
import { isIP, type NetConnectOpts } from 'node:net'
import type { Settings } from './database-url.ts'
import { refuse } from './url-parameters.ts'

/** Each build of psql looks for the socket in one of these folders if no host is named. */
const USUAL_FOLDERS = ['/var/run/postgresql', '/tmp']

export type Host = {
  /** The name for messages, for the server's certificate and for the password file. */
  readonly name: string
  readonly port: number
  /** The name or address to connect to, or the folder of a socket. */
  readonly target: string
  readonly isSocket: boolean
  /** The URL has named no host, so the usual sockets count as well. */
  readonly isDefault: boolean
}

/** @throws OperationalError CONFIG */
export function hostsOf(settings: Settings): readonly Host[] {
  const listOf = (text: string): string[] => (text === '' ? [] : text.split(','))
  const names = listOf(settings.host)
  const addresses = listOf(settings.hostaddr)
  const ports = listOf(settings.port)
  const count = addresses.length || names.length || 1
  if (names.length > 0 && names.length !== count)
    refuse('host and hostaddr must have the same number of entries')
  if (ports.length > 1 && ports.length !== count)
    refuse('port must have one entry, or one for each host')
  return Array.from({ length: count }, (_, i) => {
    const [name = '', address = ''] = [names[i], addresses[i]]
    const digits = (ports[ports.length > 1 ? i : 0] || '5432').trim()
    const port = Number(digits)
    if (!/^\d+$/.test(digits) || port < 1 || port > 65_535)
      refuse('a port must be a number from 1 to 65535')
    if (address !== '' && isIP(address) === 0) refuse('hostaddr must be an IP address')
    if (address !== '' && name === '' && settings.sslmode === 'verify-full')
      refuse('sslmode=verify-full needs a host beside hostaddr')
    const target = address || name || 'localhost'
    const [isSocket, isDefault] = [/^[/@]/.test(target), address + name === '']
    if (settings.requirepeer !== '' && (isSocket || isDefault))
      refuse('the relay does not support requirepeer (PGREQUIREPEER)')
    return { name: name || target, port, target, isSocket, isDefault }
  })
}

export async function addressesOf(host: Host): Promise<readonly NetConnectOpts[]> {
  const { target, port } = host
  const socketIn = (folder: string) => ({ path: `${folder.replace(/^@/, '\0')}/.s.PGSQL.${port}` })
  if (host.isSocket) return [socketIn(target)]
  const found = await lookup(target, { all: true })
  const sockets = host.isDefault ? USUAL_FOLDERS.map(socketIn) : []
  return [
    ...[...new Set(found.map(each => each.address))].map(address => ({ host: address, port })),
    ...sockets.filter(({ path }) => existsSync(path)),
  ]
}

/** The password file calls a socket in the usual folder `localhost`. */
export function spellingsOf({ name }: Host): readonly string[] {
  return USUAL_FOLDERS.includes(name) ? [name, 'localhost'] : [name]
}
