// Notices new entries of a stream.
//
// The stream's events only tell that there are some. The page then reads its newest entries, with long values cut, so
// its work has a bound whatever the stream does. A fast stream is not followed at all, but read at intervals.

import { useEffect, useState } from 'preact/hooks'
import { addressOf } from '../../api/address.ts'
import type { Bytes } from '../../api/schemas/common.ts'
import { pause, piecesOf } from './events.ts'
import { useStore } from './store.ts'
import { mayStream } from './tabs.ts'

/** The page reads at most this often. */
const STEP_MS = 500
/** More within a step make a stream fast. */
const STEP_CHARACTERS_MAX = 32 * 1024
/** How long a fast stream is read at intervals before it is followed again. */
const FAST_MS = 15_000
const RETRY_MS = 1_000
/** The node sends a comment every 15 seconds. */
const SILENCE_MS = 20_000

/** @returns a number that changes when the stream may have new entries */
export function useTail(key: Bytes, isOn: boolean): number {
  const [version, setVersion] = useState(0)
  const isStreaming = useStore(mayStream)
  const address = addressOf('tailStream', { key }, { forward: true })
  useEffect(() => {
    if (!isOn) return undefined
    const ended = new AbortController()
    const step = { isFollowed: false, characters: 0 }
    const timer = setInterval(() => {
      if (!step.isFollowed || step.characters > 0) setVersion(last => last + 1)
      step.characters = 0
    }, STEP_MS)
    if (isStreaming) void follow(address, step, ended.signal)
    return () => {
      ended.abort()
      clearInterval(timer)
    }
  }, [address, isOn, isStreaming])
  return version
}

async function follow(
  address: string,
  step: { isFollowed: boolean; characters: number },
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    let pauseMs = RETRY_MS
    try {
      for await (const piece of piecesOf(address, signal, SILENCE_MS)) {
        step.isFollowed = true
        step.characters += piece.length
        if (step.characters <= STEP_CHARACTERS_MAX) continue
        pauseMs = FAST_MS
        break
      }
    } catch {
      // The request for the entries fails too, and the page shows why.
    }
    step.isFollowed = false
    await pause(pauseMs, signal)
  }
}
