// Stands between a run that may be undone and its observer.

import type { Argv } from '../../base/argv.ts'
import type { CommandInfo } from '../command.ts'
import type { Reply } from '../replies/reply.ts'
import type { Denied, ScriptObserver } from './ports.ts'

/** Messages wait for `release`. All else is told at once, and only once if the run begins again. */
export class BufferedObserver implements ScriptObserver {
  readonly #observer: ScriptObserver
  #messages: (readonly [Argv, boolean])[] = []
  /** What the run has reported since it began last, and how much of that the observer knows. */
  #count = 0
  #told = 0

  constructor(observer: ScriptObserver) {
    this.#observer = observer
  }

  /** The run is undone. */
  rewind(): void {
    this.#messages = []
    this.#told = this.#count
    this.#count = 0
  }

  release(): void {
    for (const [argv, isSharded] of this.#messages) this.#observer.published(argv, isSharded)
  }

  #isNew(): boolean {
    this.#count += 1
    return this.#count > this.#told
  }

  ran(work: number, isStopped: boolean): void {
    this.#observer.ran(work, isStopped)
  }

  called(command: CommandInfo, argv: Argv, reply: Reply, count: number): void {
    if (this.#isNew()) this.#observer.called(command, argv, reply, count)
  }

  refused(command: CommandInfo, denied: Denied | null): void {
    if (this.#isNew()) this.#observer.refused(command, denied)
  }

  published(argv: Argv, isSharded: boolean): void {
    this.#messages.push([argv.copy(), isSharded])
  }

  logged(level: number, text: string): void {
    if (this.#isNew()) this.#observer.logged(level, text)
  }
}
