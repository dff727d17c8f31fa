// Terms that were replaced by the field's own. docs/internals/glossary.md defines the terms in use.

import { eachMatch, type TextFile } from './files.ts'

/**
 * The old term, what to say instead, and the folder in which the rule holds (absent: everywhere).
 *
 * Ordinary English stays allowed: a type name is matched with its capital, and a word with several
 * meanings only as it was used in code. `slotcast.bury` is a command in existing logs.
 */
const RETIRED: readonly (readonly [old: RegExp, instead: string, folder?: string])[] = [
  [/\bdesks?\b/gi, 'broker'],
  [/\b(roads?|errands?)\b/gi, 'dispatcher, path or route'],
  [/\bWay\b(?= =|;|\))/g, 'route kind'],
  [/\bOccasions?\b/g, 'ApplyContext'],
  [/\baskers?\b/gi, 'requester'],
  [/\blose\(/g, 'fail()'],
  [/\bOwed\b/g, 'ReplyQueue'],
  [/\btickets?\b/gi, 'tag'],
  [/\bLines\b(?=[.>;]| =|\()/g, 'WaitQueues'],
  [/\b(convalescence|amnesiacs?)\b/gi, 'repair state, damaged'],
  [/\bSuccession\b/g, 'EagerElection'],
  [/\bheirs?\b/gi, 'successor'],
  [/(?<!slotcast\.)\b(bury|buries|buried)\b/gi, 'remove expired keys'],
  [/\bchores?\b/gi, 'leader task'],
  [/\bparcels?\b/gi, 'pub/sub batch'],
  [/\bInterest\b/g, 'SubscriptionUpdate'],
  [/\bSubject\b/g, 'Channel', 'src/broker/'],
  [/\bListener\b(?!<)/g, 'Subscription', 'src/broker/'],
  [/\bRegistry\b/g, 'SubscriptionTable'],
  [/\bGathering\b/g, 'fan-out'],
  [/\bHolder\b/g, 'KeyRecord'],
  [/\bChance\b(?=[;,>)]| [{=])/g, 'Prng', 'src/machine/'],
  [/\b(Atlas|Resting)\b/g, 'ClusterMap, NodeBackoff'],
  [/\bwords: (Argv\b|readonly string\[\])/g, 'args'],
  [/\broof\b/gi, 'composition root'],
  [/\bcaretakers?\b/gi, 'reconciler'],
  // A sentence needs a noun as its subject. Questions stay allowed.
  [
    /(?<=^|[.:;|] |[*/'(] ?)(Whoever|Who|Whom|Whatever) (?=[a-z])(?![^\n]*\?)/gm,
    'a noun, such as "the client that"',
  ],
]

/** Each use of a retired term, as `file:line: ...`. */
export function retiredTerms(file: TextFile): string[] {
  const found: string[] = []
  for (const [old, instead, folder = ''] of RETIRED) {
    if (!file.path.startsWith(folder)) continue
    eachMatch(file, old, (match, place) => {
      found.push(`${place}: "${match[0]}" was replaced by: ${instead}`)
    })
  }
  return found
}
