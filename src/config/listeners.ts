// The named listeners of a node: pairs the options `listeners` and `advertised_listeners`, and checks their ports.

import type { NamedAddress } from '../base/listener.ts'
import type { ClientProtocol } from '../topology/route.ts'
import type { Address } from '../topology/slot-map.ts'
import type { Settings } from './settings.ts'

export const CLIENT_PROTOCOLS = ['resp', 'grpc', 'admin'] as const

/** The port of one protocol in a named listener. */
export type ListenerConfig = {
  readonly name: string
  readonly protocol: ClientProtocol
  readonly listen: Address
  readonly advertise: Address
}

export function isWildcard({ host }: Address): boolean {
  return /^(0\.0\.0\.0|::|)$/.test(host)
}

export function listenersFrom(settings: Settings, faults: string[]): readonly ListenerConfig[] {
  return CLIENT_PROTOCOLS.flatMap(protocol => {
    const key = `node.${protocol}.listeners` as const
    const advertisedKey = `node.${protocol}.advertised_listeners` as const
    for (const { name } of settings[advertisedKey])
      if (!settings[key].some(each => each.name === name))
        faults.push(`${advertisedKey} names ${name}, which is missing in ${key}`)
    return settings[key].map(({ name, ...listen }) => {
      const { host, port } = settings[advertisedKey].find(each => each.name === name) ?? listen
      if (isWildcard({ host, port }))
        faults.push(`${advertisedKey} needs an address for ${name}: nobody can connect to ${host}`)
      return { name, protocol, listen, advertise: { host, port } }
    })
  })
}

/**
 * A connection's port tells its listener, so no port may serve two, even on different hosts.
 *
 * @param offset from each RESP port to its replica or Sentinel port; 0: there is none
 */
export function checkListenerPorts(
  settings: Settings,
  listeners: readonly ListenerConfig[],
  offset: number,
  faults: string[],
): void {
  const second = (owner: string): string => `the replica or Sentinel port of ${owner}`
  const owners = new Map([[settings['node.resp.listen'].port + offset, second('node.resp.listen')]])
  for (const protocol of [...CLIENT_PROTOCOLS, 'peer'] as const)
    owners.set(settings[`node.${protocol}.listen`].port, `node.${protocol}.listen`)
  const claim = (port: number, owner: string): void => {
    if (owners.has(port)) faults.push(`${owner} and ${owners.get(port)} both have port ${port}`)
    owners.set(port, owner)
  }
  for (const { name, protocol, listen, advertise } of listeners) {
    const owner = `${name} in node.${protocol}.listeners`
    claim(listen.port, owner)
    if (protocol !== 'resp' || offset === 0) continue
    claim(listen.port + offset, second(owner))
    if (Math.max(listen.port, advertise.port) + offset > 65_535)
      faults.push(`${second(owner)} would be above 65535`)
  }
}

/** One side of the named listeners of `protocol`. */
export function namedAddresses(
  listeners: readonly ListenerConfig[] | undefined,
  protocol: ClientProtocol,
  side: 'listen' | 'advertise',
): readonly NamedAddress[] {
  const own = listeners?.filter(each => each.protocol === protocol) ?? []
  return own.map(each => ({ name: each.name, ...each[side] }))
}
