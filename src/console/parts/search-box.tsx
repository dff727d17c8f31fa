// An input that narrows a page. Its text is the parameter `match` of the address.

import { useEffect, useRef } from 'preact/hooks'
import { route, setParameters } from '../state/route.ts'
import { useStore } from '../state/store.ts'

/** A search begins when the user has paused for this long. */
const TYPING_MS = 300

export function useSearch(): string {
  return useStore(route).parameters.get('match') ?? ''
}

export function SearchBox({ label }: { label: string }) {
  const text = useSearch()
  const input = useRef<HTMLInputElement>(null)
  const timer = useRef(0)
  useEffect(() => {
    const element = input.current
    if (element !== null && element !== document.activeElement) element.value = text
  }, [text])
  useEffect(() => () => clearTimeout(timer.current), [])
  const search = (match: string) => {
    clearTimeout(timer.current)
    timer.current = setTimeout(() => setParameters({ match }), TYPING_MS)
  }
  return (
    <input
      ref={input}
      type="search"
      size={26}
      aria-label={label}
      placeholder={label}
      onInput={event => search(event.currentTarget.value)}
    />
  )
}
