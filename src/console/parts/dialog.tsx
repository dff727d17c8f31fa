// The one modal dialog. It belongs to no page, so a refresh leaves it as it is.

import type { ComponentChildren, VNode } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { route } from '../state/route.ts'
import { Store, useStore } from '../state/store.ts'

type Shown = { readonly title: string; readonly content: VNode; readonly isWide: boolean }

const shown = new Store<(Shown & { readonly number: number }) | null>(null)
let dialogs = 0

/** Replaces the dialog that is open. */
export function openDialog(title: string, content: VNode, { isWide = false } = {}): void {
  dialogs += 1
  shown.set({ title, content, isWide, number: dialogs })
}

export function closeDialog(): void {
  shown.set(null)
}

route.subscribe(closeDialog)

export function Dialogs() {
  const dialog = useStore(shown)
  if (dialog === null) return null
  return (
    <Modal key={dialog.number} title={dialog.title} isWide={dialog.isWide}>
      {dialog.content}
    </Modal>
  )
}

function Modal(props: { title: string; isWide: boolean; children: ComponentChildren }) {
  const element = useRef<HTMLDialogElement>(null)
  useLayoutEffect(() => {
    const dialog = element.current
    dialog?.showModal()
    dialog?.addEventListener('close', closeDialog)
    return () => {
      dialog?.removeEventListener('close', closeDialog)
      // This gives the focus back.
      dialog?.close()
    }
  }, [])
  return (
    <dialog ref={element} class={props.isWide ? 'wide' : ''} aria-labelledby="dialog-title">
      <h2 id="dialog-title">{props.title}</h2>
      {props.children}
      <button type="button" class="close quiet" aria-label="Close" onClick={closeDialog}>
        ×
      </button>
    </dialog>
  )
}
