// The topics of one call of `add`, which is done when all of them are subscribed to.

export class TopicGroup {
  readonly done: Promise<void>
  #resolve: () => void = () => {}
  #reject: (error: Error) => void = () => {}
  #open: number

  constructor(names: number) {
    this.#open = names
    this.done = new Promise((resolve, reject) => {
      this.#resolve = resolve
      this.#reject = reject
    })
    // The application need not wait for the promise.
    this.done.catch(() => {})
    if (names === 0) this.#resolve()
  }

  /** One of them is subscribed to, or was removed. */
  settleOne(): void {
    this.#open -= 1
    if (this.#open === 0) this.#resolve()
  }

  refused(error: Error): void {
    this.#reject(error)
  }
}
