// Decides when a run pauses, in an instance of the module that can (pausable.ts).
//
// It pauses after a fixed amount of work, so all replicas pause at the same steps. Most functions of the host cannot be
// left in the middle. A pause that is due inside one waits for its end, and its work has a bound of its own.

import { SLICE_WORK, STRETCH_WORK_MAX } from './limits.ts'
import { MODE } from './pausable.ts'

/** Thrown by the host to end a run that has met a bound. */
export const SPENT = Symbol('spent')

/** See `Instance`. */
type Counter = { readonly left: number; readonly counter: number; allow(work: number): void }

export class Pauses {
  mode: number = MODE.run
  /** Functions of the host that are under way, and cannot pause. The engine is the first. */
  hostDepth = 1
  /** What the protected calls of a paused run have to remember, the outermost last. */
  readonly protectedCalls: { readonly stack: number; readonly nested: number }[] = []
  /** Whether the run was stopped for its work inside one function of the host. */
  isOverstretched = false
  readonly #counter: Counter
  readonly #moduleMode: { value: number }
  /** Inside the host, the work that is left must not fall below this. */
  #floor = 0
  #isDue = false
  /** The work of a host function that has paused the run. */
  #hostWork: unknown = null

  constructor(counter: Counter, moduleMode: { value: number }) {
    this.#counter = counter
    this.#moduleMode = moduleMode
  }

  begin(): void {
    this.isOverstretched = false
    this.#isDue = false
    this.hostDepth = 0
    this.enterHost()
  }

  /** The next call of the module goes on where the run has paused. */
  rewind(): void {
    this.#setMode(MODE.rewind)
  }

  #setMode(mode: number): void {
    this.mode = mode
    this.#moduleMode.value = mode
  }

  enterHost(): void {
    if (this.hostDepth === 0) this.#floor = this.#counter.left - STRETCH_WORK_MAX
    this.hostDepth += 1
  }

  /** @param depth less than the one before, if an error has left several functions */
  leaveHost(depth = this.hostDepth - 1): void {
    this.hostDepth = depth
    if (depth > 0 || !this.#isDue) return
    this.#isDue = false
    this.#counter.allow(-1)
  }

  /** Whether the host function that runs should call `pauseHost`, if it can. */
  get isDueInHost(): boolean {
    return this.hostDepth === 1 && (this.#isDue || this.#counter.counter < 0)
  }

  /** Pauses in a host function, which must return at once. It is called again, and gets `work` from `resumeHost`. */
  pauseHost(work: unknown): void {
    this.check()
    this.#counter.allow(SLICE_WORK)
    this.#isDue = false
    this.#hostWork = work
    this.#setMode(MODE.unwind)
  }

  resumeHost(): unknown {
    const work = this.#hostWork
    this.#hostWork = null
    this.#setMode(MODE.run)
    return work
  }

  /** A command may take as long in a script as outside. */
  exempt(work: number): void {
    this.#floor -= work
  }

  /** @throws SPENT if the run has met a bound */
  check(): void {
    const { left } = this.#counter
    if (left < 0) throw SPENT
    this.isOverstretched = this.hostDepth > 0 && left < this.#floor
    if (this.isOverstretched) throw SPENT
  }

  /** A loop of the module has found its counter spent. A rewinding run ends here as well. */
  onSpent(): number {
    if (this.mode === MODE.rewind) this.#setMode(MODE.run)
    else {
      this.check()
      this.#counter.allow(SLICE_WORK)
      if (this.hostDepth > 0) this.#isDue = true
      else this.#setMode(MODE.unwind)
    }
    return 0
  }
}
