// The keyboard shortcuts, and the dialog that lists them.

import { openDialog } from '../parts/dialog.tsx'
import { go } from '../state/route.ts'
import { NAVIGATION } from './pages.tsx'

const ROWS = 'main tbody tr, main .verdict li'
const TYPED_INTO = 'input:not([type=checkbox]), textarea, select'

let lastKey = ''

export function onKey(event: KeyboardEvent): void {
  const { key, target } = event
  const isAfterG = lastKey === 'g'
  lastKey = ''
  if (event.ctrlKey || event.metaKey || event.altKey || !(target instanceof HTMLElement)) return
  if (document.querySelector('dialog[open]') !== null) return
  if (target.matches(TYPED_INTO)) {
    if (key === 'Escape') document.querySelector('main')?.focus({ preventScroll: true })
    return
  }
  const row = target.closest<HTMLElement>(ROWS)
  const place = isAfterG ? NAVIGATION.find(({ letter }) => letter === key) : undefined
  if (place !== undefined) go(place.path)
  else if (key === 'g') lastKey = key
  else if (key === '/') document.querySelector<HTMLElement>('header input')?.focus()
  else if (key === '?') showKeys()
  // Elsewhere the arrows scroll.
  else if (key === 'j' || (key === 'ArrowDown' && row !== null)) move(row, 1)
  else if (key === 'k' || (key === 'ArrowUp' && row !== null)) move(row, -1)
  else if (key === 'x') row?.querySelector<HTMLElement>('[type=checkbox]')?.click()
  else if (key === 'Enter' && target === row) row.querySelector<HTMLElement>('a, button')?.click()
  else return
  event.preventDefault()
}

function move(from: HTMLElement | null, step: 1 | -1): void {
  const rows = Array.from(document.querySelectorAll<HTMLElement>(ROWS))
  rows[from === null ? 0 : rows.indexOf(from) + step]?.focus()
}

export function showKeys(): void {
  const keys = [
    ['/', 'Find a key'],
    ...NAVIGATION.map(({ letter, title }) => [`g ${letter}`, `Go to: ${title}`]),
    ['j k', 'Next or previous row; the arrow keys then work too'],
    ['Enter', 'Open the row'],
    ['x', 'Select the row'],
    ['Esc', 'Close a dialog, or leave an input'],
    ['?', 'This list'],
  ]
  openDialog(
    'Keyboard shortcuts',
    <dl class="keys">
      {keys.map(([names = '', meaning]) => (
        <div key={names}>
          <dt>
            {names.split(' ').map(name => (
              <kbd key={name}>{name}</kbd>
            ))}
          </dt>
          <dd>{meaning}</dd>
        </div>
      ))}
    </dl>,
  )
}
