// Decides whether the `Host` of a request names this node.
//
// A website can make its own name point to this machine (DNS rebinding). To the browser its pages then have the same
// origin as this door, but `Host` has the website's name. A host is safe if no website can have it:
//
// - An IP address. Only a page that this node served has it as its origin. Probes of Kubernetes use one.
// - `localhost` and the names under it, which browsers resolve to their own machine.
// - No name at all. Browsers always send one, HTTP/1.0 clients need not.
//
// Any other name must be configured, also one without a dot: in a foreign network anybody may answer for it.

import { isIP } from 'node:net'

/** Stands for every name, and as the first label for every name below the rest. */
const ANY = '*'

export class HostNames {
  readonly #names: ReadonlySet<string>

  /** @param names without ports. `*.example.org`: all names below `example.org`; `*`: all names */
  constructor(names: readonly string[]) {
    this.#names = new Set(names.map(name => name.toLowerCase()))
  }

  /** @param host as in the header, with or without a port */
  includes(host: string): boolean {
    const name = nameOf(host)
    if (isIP(name) !== 0 || name === '' || /^(.+\.)?localhost$/.test(name)) return true
    return this.#names.has(name) || this.#names.has(ANY) || this.#isBelow(name)
  }

  #isBelow(name: string): boolean {
    for (let dot = name.indexOf('.'); dot >= 0; dot = name.indexOf('.', dot + 1)) {
      if (this.#names.has(ANY + name.slice(dot))) return true
    }
    return false
  }
}

/** Without port and brackets, in lower case. */
export function nameOf(host: string): string {
  return host
    .replace(/:(\d+|\*)$/, '')
    .replace(/^\[|\]$/g, '')
    .toLowerCase()
}
