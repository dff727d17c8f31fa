// The result of the last action, in a corner of the window.

import { Store, useStore } from '../state/store.ts'

const SHOWN_MS = 10_000

const notice = new Store('')
let timer = 0

export function showNotice(text: string): void {
  notice.set(text)
  clearTimeout(timer)
  timer = setTimeout(() => notice.set(''), SHOWN_MS)
}

export function Notice() {
  const text = useStore(notice)
  return (
    <div class="notice" role="status">
      {text !== '' && <p>{text}</p>}
    </div>
  )
}
