// Keeps the errors of a meter out of the entry that it measures, where they would end the node.
// The methods are written out, so that a command costs no closure.

import type { Argv } from '../../base/argv.ts'
import type { Faults } from '../../base/faults.ts'
import type { Ms } from '../../base/types.ts'
import type { Wait } from '../../base/wait.ts'
import type { CommandSpec } from '../../machine/command.ts'
import type { Observer } from '../../machine/observer.ts'
import type { Reply } from '../../machine/replies/reply.ts'

const WHERE = 'the meter of commands'

export class GuardedObserver implements Observer {
  readonly #observer: Observer
  readonly #faults: Faults

  constructor(observer: Observer, faults: Faults) {
    this.#observer = observer
    this.#faults = faults
  }

  entry(): void {
    try {
      this.#observer.entry()
    } catch (error) {
      this.#faults.survive(error, WHERE)
    }
  }

  begin(spec: CommandSpec, position: number): void {
    try {
      this.#observer.begin(spec, position)
    } catch (error) {
      this.#faults.survive(error, WHERE)
    }
  }

  end(argv: Argv, outcome: Reply | Wait): void {
    try {
      this.#observer.end(argv, outcome)
    } catch (error) {
      this.#faults.survive(error, WHERE)
    }
  }

  paused(): Ms {
    try {
      return this.#observer.paused()
    } catch (error) {
      this.#faults.survive(error, WHERE)
      return 0
    }
  }

  resumed(spent: Ms): void {
    try {
      this.#observer.resumed(spent)
    } catch (error) {
      this.#faults.survive(error, WHERE)
    }
  }

  entryDone(): void {
    try {
      this.#observer.entryDone()
    } catch (error) {
      this.#faults.survive(error, WHERE)
    }
  }

  settling(senders: readonly unknown[]): void {
    try {
      this.#observer.settling(senders)
    } catch (error) {
      this.#faults.survive(error, WHERE)
    }
  }
}
