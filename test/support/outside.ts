// An address of this machine that is none of the loopback interface. To a node, clients that use it come from elsewhere.

import { networkInterfaces } from 'node:os'

/** Undefined: this machine has only a loopback interface. */
export const outside = Object.values(networkInterfaces())
  .flatMap(addresses => addresses ?? [])
  .find(({ internal, family }) => !internal && family === 'IPv4')?.address
