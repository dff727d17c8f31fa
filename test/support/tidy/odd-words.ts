// Private or unidiomatic words in what users read: messages, the console, the protos, alerts and the manual.
//
// Identifiers, source comments and docs/internals/ may use the project's own terms.

import { eachMatch, type TextFile } from './files.ts'

const ODD: readonly (readonly [word: RegExp, instead: string])[] = [
  [/\bmend(s|ed|ing)?\b/gi, 'fix'],
  [/\bdial(s|l?ed|l?ing)?\b(?!\w|\()/g, 'connect'],
  [
    /\b(cluster|node|all) is (not )?well\b(?![- ](known|above|below|under|over|within))/gi,
    'healthy',
  ],
  [/\bstanding trims?\b/gi, 'retention'],
  [/\bthe founding\b/gi, 'the first start'],
  [/\b(the|this|a|its|each|every) door\b(?!-)/gi, 'port, server or protocol'],
  [/\b(gives?|gave|given) (it |them |its entries )?back\b(?=.*\b(entry|entries)\b)/gi, 'nack'],
  [/\bset (it |them )aside\b/gi, 'reject'],
  [/\b(cluster's level|level of the cluster)\b/gi, 'cluster version'],
  [/(?<!\bthere )\bis no (whole number|number|text|JSON|array|file|member)\b/gi, '"is not a …"'],
  [/\bis none of\b/g, '"is not one of"'],
]

/** The state machines store their replies, so the words of those cannot change. */
const EXEMPT = /^(docs\/internals|src\/machine|src\/topology)\//

/** A comment, a string, or the text of an element in JSX. */
const TOKEN =
  /\/\/.*|\/\*[\s\S]*?\*\/|'(?:[^'\\\n]|\\.)*'|"(?:[^"\\\n]|\\.)*"|`(?:[^`\\]|\\[\s\S])*`|(?<=[\w"}]>)[^<>{}()=;/]+(?=<\/?\w|\{)|[\s\S]/g

/** The source with blanks in place of all but its sentences. Lines keep their numbers. */
function sentencesOf(source: string): string {
  return source.replace(TOKEN, token =>
    !token.startsWith('/') && /\w \w/.test(token) ? token : token.replace(/./g, ' '),
  )
}

/** Each odd word, as `file:line: ...`. */
export function oddWords({ path, text }: TextFile): string[] {
  if (EXEMPT.test(path)) return []
  const read = { path, text: /\.tsx?$/.test(path) ? sentencesOf(text) : text }
  const found: string[] = []
  for (const [word, instead] of ODD)
    eachMatch(read, word, (match, place) => {
      found.push(`${place}: "${match[0]}": write ${instead}`)
    })
  return found
}
