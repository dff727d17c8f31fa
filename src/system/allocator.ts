// Returns the free memory of the C library to the system (docs/internals/decisions/0051).

/** Calls glibc's `malloc_trim`. With another C library it does nothing. */
export function trimAllocator(): void {
  if (process.platform !== 'linux') return
  try {
    // Loading an extension is the only way in Node.js 24 to call a C function without an addon.
    const { DatabaseSync } = process.getBuiltinModule('node:sqlite')
    using database: Loader = new DatabaseSync(':memory:', { allowExtension: true })
    database.loadExtension('libc.so.6', 'malloc_trim')
  } catch {
    // SQLite also takes the result "memory was released" for an error.
  }
}

type Loader = Disposable & { loadExtension(path: string, entryPoint: string): void }
