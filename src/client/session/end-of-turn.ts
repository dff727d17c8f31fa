// Runs tasks at the end of this turn of the event loop. A task that another one adds runs in the same turn, so an
// append passes its lane and its session without a second wait.

const tasks: (() => void)[] = []
let isScheduled = false

/** @param isFirst the task makes calls, which should share a frame with those that wait already */
export function atEndOfTurn(task: () => void, isFirst = false): void {
  if (isFirst) tasks.unshift(task)
  else tasks.push(task)
  if (isScheduled) return
  isScheduled = true
  setImmediate(runTasks)
}

/**
 * Like `atEndOfTurn` for a task that is first, but ends the turn as soon as the running code has returned. HTTP/2 then
 * writes in the same iteration of the event loop, and not in the next one.
 */
export function endTurnWith(task: () => void): void {
  tasks.unshift(task)
  if (isScheduled) return
  isScheduled = true
  process.nextTick(runTasks)
}

function runTasks(): void {
  try {
    for (let task = tasks.shift(); task !== undefined; task = tasks.shift()) task()
  } finally {
    // A task that throws must not stop those of other clients.
    isScheduled = tasks.length > 0
    if (isScheduled) setImmediate(runTasks)
  }
}

/**
 * @returns a function that runs `task` once, `later` or else by `setImmediate`, however often it is called until then
 */
export function coalesced(task: () => void, later?: (run: () => void) => void): () => void {
  let isDue = false
  const run = (): void => {
    isDue = false
    task()
  }
  return () => {
    if (!isDue) (later ?? setImmediate)(run)
    isDue = true
  }
}
