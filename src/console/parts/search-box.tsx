// An input that narrows a page. Its text is a parameter of the address, by default `match`.

import { useEffect, useRef } from 'preact/hooks'
import { route, setParameters } from '../state/route.ts'
import { useStore } from '../state/store.ts'

/** A search begins when the user has paused for this long. */
const TYPING_MS = 300

export function useSearch(parameter = 'match'): string {
  return useStore(route).parameters.get(parameter) ?? ''
}

type Props = { label: string; parameter?: string; size?: number }

export function SearchBox({ label, parameter = 'match', size = 26 }: Props) {
  const text = useSearch(parameter)
  const input = useRef<HTMLInputElement>(null)
  const timer = useRef(0)
  useEffect(() => {
    const element = input.current
    if (element !== null && element !== document.activeElement) element.value = text
  }, [text])
  useEffect(() => () => clearTimeout(timer.current), [])
  const search = (match: string) => {
    clearTimeout(timer.current)
    timer.current = setTimeout(() => setParameters({ [parameter]: match }), TYPING_MS)
  }
  return (
    <input
      ref={input}
      type={(parameter === 'match' ? 'search' : 'text') as 'search'}
      size={size}
      aria-label={label}
      placeholder={label}
      onInput={event => search(event.currentTarget.value)}
    />
  )
}
