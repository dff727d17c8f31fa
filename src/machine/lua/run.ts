// What the libraries remember during one run. It is the only state of a run outside the engine's memory.

import type { JsonSettings } from './libraries/json-settings.ts'
import type { ScriptHost } from './port.ts'

export class LuaRun {
  readonly host: ScriptHost
  /** The protocol in which the script sees replies: `redis.setresp`. */
  protocol: 2 | 3 = 2
  /** The 48 bits of `math.random`; null before the first seed. */
  random: bigint | null = null
  /** The settings of `cjson` that the script has changed, by the number of the library's copy. */
  json: Map<number, JsonSettings> | null = null
  /** How often `cjson.new` was called. */
  jsonCopies = 0
  /** Where the error was raised that ends the run, such as `@user_script:1`. */
  place: string | null = null

  constructor(host: ScriptHost) {
    this.host = host
  }
}

/** Gives the run that is under way. */
export type CurrentRun = () => LuaRun
