// Long work as a generator, which yields wherever it may pause.

export type Sliced<T = void> = Generator<void, T, void>
