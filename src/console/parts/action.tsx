// Something that changes the cluster. A dialog says what will happen, asks, and tells the result.

import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import type { Bytes } from '../../api/schemas/common.ts'
import { refreshAll } from '../state/resource.ts'
import { short } from '../text/bytes.ts'
import { failureOf } from '../text/failure.ts'
import { closeDialog, openDialog } from './dialog.tsx'
import { Answers, Field } from './field.tsx'
import { showNotice } from './notice.tsx'

export type Action = {
  readonly title: string
  /** What will happen. */
  readonly says: ComponentChildren
  /** Inputs, made of `Field`. */
  readonly fields?: ComponentChildren
  /** The label of the button that does it. */
  readonly verb: string
  /** It cannot be undone, or disturbs clients. */
  readonly isDangerous?: boolean
  /** The user must type this name. */
  readonly name?: string
  /**
   * @returns the result in words; null if it has opened another dialog
   * @throws an error whose message is shown in the dialog
   */
  run(answers: Answers): Promise<string | null>
}

/** What a user types to confirm that a key is deleted: its name, if that can be typed. */
export function confirmedName(key: Bytes): string {
  return key !== '' && key === short(key).trim() ? key : 'delete'
}

type ButtonProps = {
  /** Whether the user may do it. Otherwise there is no button. */
  may: boolean
  action: () => Action
  look?: 'primary' | 'danger' | 'quiet'
  isDisabled?: boolean
  children: ComponentChildren
}

export function openAction(action: Action): void {
  openDialog(action.title, <ActionForm action={action} />)
}

export function ActionButton({ may, action, look, isDisabled = false, children }: ButtonProps) {
  if (!may) return null
  return (
    <button
      type="button"
      class={look}
      disabled={isDisabled}
      onClick={() => openAction(action())}
      data-changes
    >
      {children}…
    </button>
  )
}

function ActionForm({ action }: { action: Action }) {
  const [isBusy, setBusy] = useState(false)
  const [failure, setFailure] = useState('')
  const submit = async (form: HTMLFormElement): Promise<void> => {
    const answers = new Answers(new FormData(form))
    if (action.name !== undefined && answers.raw('confirmation') !== action.name) {
      setFailure('The name does not match. Nothing was changed.')
      return
    }
    setBusy(true)
    setFailure('')
    try {
      const result = await action.run(answers)
      if (result !== null) {
        // The user may have opened another dialog meanwhile.
        if (form.isConnected) closeDialog()
        showNotice(result)
      }
    } catch (error) {
      if (form.isConnected) setFailure(failureOf(error, true))
      else showNotice(failureOf(error, true))
    }
    setBusy(false)
    refreshAll()
  }
  return (
    <form
      onSubmit={event => {
        event.preventDefault()
        if (!isBusy) void submit(event.currentTarget)
      }}
    >
      <div class="says">{action.says}</div>
      {action.fields}
      {action.name !== undefined && (
        <Field name="confirmation" label={`Type ${action.name} to confirm`} isRequired />
      )}
      {failure !== '' && (
        <p class="note bad" role="alert">
          {failure}
        </p>
      )}
      <div class="buttons">
        <button type="button" onClick={closeDialog}>
          Cancel
        </button>
        <button
          type="submit"
          class={action.isDangerous ? 'primary danger' : 'primary'}
          aria-busy={isBusy}
        >
          {isBusy ? 'Working…' : action.verb}
        </button>
      </div>
    </form>
  )
}
