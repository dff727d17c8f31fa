// The parameters of an address, and how its names become bytes. api/address.ts writes them.

import { BASE64_MARK } from '../../api/address.ts'

const ESCAPE = /%([0-9a-f]{2})/gi
const BASE64_NAME = new RegExp(`^${BASE64_MARK}([\\w-]*)={0,2}$`)

/** Decodes percent-encoded bytes, which need not be UTF-8, or a name in base64url. */
export function decodeName(part: string): Buffer {
  const [, base64] = BASE64_NAME.exec(part) ?? []
  if (base64 !== undefined) return Buffer.from(base64, 'base64url')
  const text = part.replace(ESCAPE, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)))
  // Node.js gives each byte of an address as one character.
  return Buffer.from(text, 'latin1')
}

/** origins.ts adds this parameter to every request of a page from another origin. */
const PASS = 'pass'

export class QueryString {
  #pairs: readonly (readonly [name: string, value: string])[]

  /** @param search what follows the `?` */
  constructor(search: string) {
    this.#pairs = search.split('&').map(pair => {
      const mark = pair.indexOf('=')
      return mark < 0 ? [pair, ''] : [pair.slice(0, mark), pair.slice(mark + 1)]
    })
  }

  /** The values of a parameter, in order. */
  all(name: string): Buffer[] {
    return this.#pairs
      .filter(([other]) => other === name)
      .map(([, value]) => decodeName(value.replaceAll('+', ' ')))
  }

  remove(name: string): void {
    this.#pairs = this.#pairs.filter(([other]) => other !== name)
  }

  /**
   * A misspelt filter would match everything, so a route refuses all but its `known` parameters.
   *
   * @param hints what to do instead, by the name of a parameter
   * @returns the error; null: there is none
   */
  refusal(known: readonly string[], hints?: ReadonlyMap<string, string>): string | null {
    const [name] =
      this.#pairs.find(([other]) => other !== '' && other !== PASS && !known.includes(other)) ?? []
    if (name === undefined) return null
    const takes = known.length === 0 ? 'it has no parameters' : `it takes ${known.join(', ')}`
    return `this route takes no ${name} in its query: ${hints?.get(name) ?? takes}`
  }

  /** The first value as UTF-8; null: there is none. */
  text(name: string): string | null {
    return this.all(name)[0]?.toString('utf8') ?? null
  }

  /** @returns a string: the error */
  number(name: string, least: number, most: number, otherwise: number): number | string {
    const text = this.text(name)
    if (text === null) return otherwise
    const value = Number(text)
    const isFine = /^\d{1,15}$/.test(text) && value >= least && value <= most
    return isFine ? value : `${name} is not a whole number from ${least} to ${most}`
  }
}
