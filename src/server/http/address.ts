// The scheme of the addresses under which a client sees this node, and the others.

import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'

export function schemeOf(socket: Socket): 'http' | 'https' {
  return socket instanceof TLSSocket ? 'https' : 'http'
}
