// The names that a release gave its users, from its file in this folder. No line of it ever changes.
//
// Each line is a kind, a name, and for a command its flags: `command slotcast verify --data-dir --json`.

import { readFileSync } from 'node:fs'
import { RELEASES } from '../../support/earlier-build.ts'

type Kind = 'route' | 'metric' | 'agent-metric' | 'redis' | 'command' | 'setting' | 'script'

/** The lines of that kind of all releases, without the kind. */
export function released(kind: Kind): string[] {
  const names = RELEASES.flatMap(({ commit }) =>
    readFileSync(new URL(`./${commit}.txt`, import.meta.url), 'utf8').split('\n'),
  )
    .filter(line => line.startsWith(`${kind} `))
    .map(line => line.slice(kind.length + 1))
  if (names.length === 0) throw new Error(`no release names a ${kind}`)
  return [...new Set(names)]
}
