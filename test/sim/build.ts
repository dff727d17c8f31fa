// The program on a simulated machine: this build, or an earlier one with its own handshake and codec.

import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { FIRST_LEVEL } from '../../src/base/level.ts'
import { Hello } from '../../src/gen/slotcast/peer/v1/peer.ts'
import { startNode } from '../../src/node/node.ts'
import {
  decodeEnvelopeFrame,
  envelopeBytesMax,
  writeEnvelopeFrame,
} from '../../src/transport/codec.ts'
import { helloOf, listen, refusalOf } from '../../src/transport/hello.ts'

export const PRESENT = {
  startNode,
  helloOf,
  listen,
  refusalOf,
  envelopeBytesMax,
  writeEnvelopeFrame,
  decodeEnvelopeFrame,
}

export type Build = Readonly<typeof PRESENT>

/** This build, which tells its peers that it knows only level 1. Seeds use it, so that they do not depend on git. */
export const FIRST_LEVEL_ONLY: Build = {
  ...PRESENT,
  helloOf: (identity, to) => ({ ...helloOf(identity, to), levelMax: FIRST_LEVEL }),
}

/** Loads the build whose `src` is in `directory`. */
export function loadBuild(directory: string): Build {
  const load = createRequire(join(directory, 'src/'))
  // Builds before cluster version 7 have another layout.
  const [transport, node] = existsSync(join(directory, 'src/doors'))
    ? ['./doors/peer', './node.ts']
    : ['./transport', './node/node.ts']
  const handshake = load(`${transport}/hello.ts`)
  const theirs: typeof Hello = load('./gen/slotcast/peer/v1/peer.ts').Hello
  const received = (hello?: Hello) => hello && theirs.decode(Hello.encode(hello).finish())
  // The simulated disk throws the class of this build.
  Object.defineProperty(load('./storage/disk.ts').DiskError, Symbol.hasInstance, {
    value: (error: unknown) => error instanceof Error && error.name === 'DiskError',
    configurable: true,
  })
  return {
    ...load(`${transport}/codec.ts`),
    startNode: load(node).startNode,
    helloOf: (identity, to) =>
      Hello.decode(theirs.encode(handshake.helloOf(identity, to)).finish()),
    listen: (identity, hello) => handshake.listen(identity, received(hello)),
    // A build of level 1 asks whether the node is one of its seeds.
    refusalOf: (identity, hello) => handshake.refusalOf(identity, received(hello), () => true),
  }
}
