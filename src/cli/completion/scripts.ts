// The completion scripts. Each finds the command among the words before the cursor, and offers what may follow it.

import type { Command } from 'commander'
import { type Place, placesOf, type Values, type Word } from './places.ts'

/** The arguments that print the names of the contexts. */
const CONTEXTS = 'ctl context list --names 2>/dev/null'

export const SCRIPTS = { bash, zsh, fish }

const quoted = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`

/** The flags that take a value, each after the path of its command. */
function valuedFlags(places: readonly Place[]): { key: string; values: Values }[] {
  return places.flatMap(({ path, flags }) =>
    flags.flatMap(({ word, values }) =>
      values === null ? [] : [{ key: `${path} ${word}`, values }],
    ),
  )
}

/** The arms of a `case`, in which keys with the same code share one. */
function arms(cases: readonly (readonly [key: string, code: string])[]): string {
  return [...Map.groupBy(cases, ([, code]) => code)]
    .map(([code, same]) => `    ${same.map(([key]) => quoted(key)).join('|')}) ${code};;`)
    .join('\n')
}

/** How bash or zsh offers something. */
type Dialect = {
  words(words: readonly Word[]): string
  readonly files: string
  readonly contexts: string
}

/** The part that bash and zsh share. It reads the array `before` and the word `current`. */
function choice(program: Command, dialect: Dialect): string {
  const places = placesOf(program)
  const valued = valuedFlags(places)
  const offer = (values: Values): string =>
    typeof values === 'string'
      ? dialect[values]
      : dialect.words(values.map(word => ({ word, text: '' })))
  const next = ({ commands, values }: Place): string =>
    commands.length > 0 ? dialect.words(commands) : offer(values)
  return `  local place=${program.name()} flag= word
  for word in "\${before[@]}"; do
    if [[ -n $flag ]]; then [[ $word == = ]] || flag=; continue; fi
    case "$place $word" in
${arms([
  ...places.map(({ path }) => [path, 'place="$place $word"'] as const),
  ...valued.map(({ key }) => [key, 'flag=$word'] as const),
])}
    esac
  done
  if [[ -n $flag ]]; then case "$place $flag" in
${arms(valued.map(({ key, values }) => [key, offer(values)]))}
  esac; elif [[ $current == -* ]]; then case $place in
${arms(places.map(({ path, flags }) => [path, dialect.words(flags)]))}
  esac; else case $place in
${arms(places.map(place => [place.path, next(place)]))}
  esac; fi`
}

function bash(program: Command): string {
  const name = program.name()
  const offer = (how: string): string => `COMPREPLY=($(compgen ${how} -- "$current"))`
  return `_${name}() {
  local before=("\${COMP_WORDS[@]:1:COMP_CWORD-1}") current=\${COMP_WORDS[COMP_CWORD]#=}
  COMPREPLY=()
${choice(program, {
  words: words => offer(`-W ${quoted(words.map(({ word }) => word).join(' '))}`),
  files: 'compopt -o default 2>/dev/null',
  contexts: offer(`-W "$("\${COMP_WORDS[0]}" ${CONTEXTS})"`),
})}
}
complete -F _${name} ${name}
`
}

function zsh(program: Command): string {
  const name = program.name()
  const item = ({ word, text }: Word): string => quoted(text === '' ? word : `${word}:${text}`)
  return `#compdef ${name}
_${name}() {
  local -a before offers
  local current=$words[CURRENT]
  (( CURRENT > 2 )) && before=("\${(@)words[2,CURRENT-1]}")
${choice(program, {
  words: words => `offers=(${words.map(item).join(' ')})`,
  files: '_files; return',
  contexts: `offers=($($words[1] ${CONTEXTS}))`,
})}
  _describe ${name} offers
}
# As a file in $fpath, this script is the function's body at its first call.
if [[ $funcstack[1] == _${name} ]]; then _${name} "$@"; else compdef _${name} ${name}; fi
`
}

function fish(program: Command): string {
  const name = program.name()
  const places = placesOf(program)
  const offer = (values: Values): string => {
    if (values === 'files') return '-F'
    return `-f -a ${quoted(values === 'contexts' ? `(__${name}_contexts)` : values.join(' '))}`
  }
  const lines = places.flatMap(({ path, commands, flags, values }) =>
    [
      offer(values),
      ...commands.map(({ word, text }) => `-a ${word} -d ${quoted(text)}`),
      ...flags.map(
        ({ word, text, values }) =>
          `-l ${word.slice(2)} -d ${quoted(text)}${values === null ? '' : ` -r ${offer(values)}`}`,
      ),
    ].map(rest => `complete -c ${name} -n ${quoted(`__${name}_at ${path}`)} ${rest}`),
  )
  return `function __${name}_at
  set -l place ${name}
  set -l flag
  for word in (commandline -opc)[2..]
    if test -n "$flag"
      set flag
    else if contains -- "$place $word" ${places.map(({ path }) => quoted(path)).join(' ')}
      set place "$place $word"
    else if contains -- $word ${[...new Set(valuedFlags(places).map(({ key }) => key.split(' ').at(-1)))].join(' ')}
      set flag $word
    end
  end
  test "$place" = "$argv"
end
function __${name}_contexts
  set -l program (commandline -opc)[1]
  $program ${CONTEXTS}
end
complete -c ${name} -e
${lines.join('\n')}
`
}
