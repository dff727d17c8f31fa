// Ends this process when what runs it ends: a package manager, or a program with an IPC channel to it.
//
// npm forwards SIGTERM and SIGINT, but cannot forward SIGKILL. Other parents are ignored: a shell may end and leave
// background jobs running, and under systemd or in a container the parent is process 1 from the start. A program
// that starts Slotcast and should end it too opens an IPC channel (child_process.fork).

import { commandOf, parentOf } from './processes.ts'

const LOOK_MS = 500
/** npm sets its title to `npm start --nodes 1`, as one argument. Others appear as `node /usr/bin/yarn start`. */
const MANAGERS = /(^|\/)(npm|npx|pnpm|pnpx|yarn|yarnpkg|bun)(-cli)?(\.[cm]?js)?( |$)/

/** Calls `gone` once what runs this process has ended. */
export function onceRunnerIsGone(gone: (why: string) => void): void {
  // The channel closes even after SIGKILL, and may have done so while this process started.
  const parentGone = (): void => gone('the supervisor is gone')
  if (process.connected) process.once('disconnect', parentGone)
  else if (process.send !== undefined) setImmediate(parentGone)
  // All package managers set this variable for their scripts.
  const { npm_lifecycle_event: event } = process.env
  if (event === undefined) return
  const parent = process.ppid
  // npx runs its command in a shell, which may stay between the two, and forwards no signal.
  const isBelowShell = event === 'npx' && commandOf(parent)?.[1] === '-c'
  const runner = isBelowShell ? parentOf(parent) : parent
  const [program = '', script = ''] = commandOf(runner) ?? []
  if (!MANAGERS.test(program) && !MANAGERS.test(script)) return
  const timer = setInterval(() => {
    if (process.ppid === parent && (!isBelowShell || parentOf(parent) === runner)) return
    clearInterval(timer)
    gone('the package manager that ran it is gone')
  }, LOOK_MS)
  timer.unref()
}
