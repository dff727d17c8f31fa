// The form for a user's name and password.

import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { Answers, Field } from '../parts/field.tsx'
import { useTitle } from '../parts/layout.tsx'
import { asRequestError, basicLogin, call, login, needsLogin } from '../state/request.ts'
import { failureOf } from '../text/failure.ts'

export function Login() {
  const [failure, setFailure] = useState(
    login.value === null ? '' : 'Your login is no longer valid.',
  )
  const form = useRef<HTMLFormElement>(null)
  useTitle('Log in')
  useLayoutEffect(() => form.current?.querySelector('input')?.focus(), [])
  const submit = async (answers: Answers): Promise<void> => {
    if (answers.text('user').includes(':')) {
      setFailure('A user whose name has a colon cannot log in over HTTP.')
      return
    }
    login.set(basicLogin(answers.text('user') || 'default', answers.raw('password')))
    setFailure('')
    try {
      await call('getSession', {})
      needsLogin.set(false)
    } catch (error) {
      login.set(null)
      const isWrong = asRequestError(error).status === 401
      setFailure(isWrong ? 'Wrong user name or password.' : failureOf(error))
    }
  }
  return (
    <main class="login">
      <form
        ref={form}
        onSubmit={event => {
          event.preventDefault()
          void submit(new Answers(new FormData(event.currentTarget)))
        }}
      >
        <h1>Log in to Slotcast</h1>
        <Field name="user" label="User" placeholder="default" autocomplete="username" />
        <Field name="password" label="Password" type="password" autocomplete="current-password" />
        {failure !== '' && (
          <p class="note bad" role="alert">
            {failure}
          </p>
        )}
        <button type="submit" class="primary">
          Log in
        </button>
      </form>
    </main>
  )
}
