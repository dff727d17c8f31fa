// The inputs of a form, and what the user has put into them.

import { useId } from 'preact/hooks'
import { parseDuration } from '../text/format.ts'

type Props = {
  name: string
  label: string
  hint?: string
  value?: string | number
  placeholder?: string
  type?: 'password' | 'datetime-local'
  autocomplete?: 'username' | 'current-password'
  isRequired?: boolean
  /** Makes it a choice. */
  options?: readonly (readonly [value: string | number, label: string])[]
}

export function Field({ name, label, hint, value = '', options, ...input }: Props) {
  const id = useId()
  const common = { id, name, 'aria-describedby': hint && `${id}-hint` }
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {options === undefined ? (
        <input
          {...common}
          type={(input.type ?? 'text') as 'text'}
          defaultValue={String(value)}
          placeholder={input.placeholder}
          required={input.isRequired}
          autocomplete={input.autocomplete ?? 'off'}
          autocapitalize="off"
          spellcheck={false}
        />
      ) : (
        <select {...common}>
          {options.map(([each, text]) => (
            <option key={each} value={each} selected={each === value}>
              {text}
            </option>
          ))}
        </select>
      )}
      {hint && <small id={`${id}-hint`}>{hint}</small>}
    </div>
  )
}

/** The readers throw an error that tells the user what is wrong. */
export class Answers {
  readonly #form: FormData

  constructor(form: FormData) {
    this.#form = form
  }

  raw(name: string): string {
    return String(this.#form.get(name) ?? '')
  }

  text(name: string): string {
    return this.raw(name).trim()
  }

  all(name: string): string[] {
    return this.#form.getAll(name).map(String)
  }

  /** @returns 0 if the field is empty */
  whole(name: string): number {
    const text = this.text(name)
    if (!/^(\d{0,15}|\d{1,3}(,\d{3}){1,4})$/.test(text))
      throw new Error(`"${text}" is not a whole number`)
    return Number(text.replaceAll(',', ''))
  }

  /** @returns ms; 0 if the field is empty */
  duration(name: string): number {
    const text = this.text(name)
    const ms = text === '' || text === '0' ? 0 : parseDuration(text)
    if (ms === null) throw new Error(`"${text}" is not a duration, such as 500 ms, 30 s or 5 min`)
    return ms
  }
}
