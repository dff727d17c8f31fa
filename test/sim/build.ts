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

/** Gives a build of the old layout the names by which the simulator drives and watches a node. */
function addPresentNames(load: NodeJS.Require, directory: string): void {
  const alias = (prototype: object, present: string, old: string): void => {
    Object.defineProperty(prototype, present, {
      configurable: true,
      get() {
        return this[old]
      },
    })
  }
  alias(load('./replica/replica.ts').Replica.prototype, 'isApplying', 'isAmid')
  // A build of level 1 takes no requests for the meta shard.
  if (existsSync(join(directory, 'src/node-control.ts')))
    alias(load('./node-control.ts').NodeControl.prototype, 'requestMeta', 'ask')
  const machines = [
    load('./machine/machine.ts').Machine,
    load('./topology/meta-machine.ts').MetaMachine,
  ]
  for (const { prototype } of machines) {
    // The invariants wrap `resume`, so the build's own calls must pass through it. A build may be loaded twice.
    prototype.resume ??= prototype.goOn
    prototype.goOn = function (most: number): boolean {
      return this.resume(most)
    }
  }
}

/** Loads the build whose `src` is in `directory`. */
export function loadBuild(directory: string): Build {
  const load = createRequire(join(directory, 'src/'))
  // Builds before cluster version 7 have another layout.
  const isOldLayout = existsSync(join(directory, 'src/doors'))
  const [transport, node] = isOldLayout
    ? ['./doors/peer', './node.ts']
    : ['./transport', './node/node.ts']
  if (isOldLayout) addPresentNames(load, directory)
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
