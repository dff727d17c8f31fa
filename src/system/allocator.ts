// Returns the free memory of the C library to the system (docs/internals/decisions/0051).

type Loader = Disposable & { loadExtension(path: string, entryPoint: string): void }

/** Calls glibc's `malloc_trim`. @returns null, or why this process cannot */
export function trimAllocator(): string | null {
  const { LD_PRELOAD: preloaded = '' } = process.env
  if (/malloc/.test(preloaded)) return 'LD_PRELOAD has replaced the allocator of glibc'
  using database = openLoader()
  if (database === null) return 'this Node.js cannot load extensions of node:sqlite'
  // SQLite takes any result but 0 for an error. So a function that only glibc has, and that returns 0, is the probe.
  if (process.platform !== 'linux' || !returnsZero(database, '__sched_yield'))
    return 'only Linux with glibc can return it'
  returnsZero(database, 'malloc_trim')
  return null
}

/** Loading an extension calls a C function without an addon, and without the warning that node:ffi prints. */
function openLoader(): Loader | null {
  try {
    const { DatabaseSync } = process.getBuiltinModule('node:sqlite')
    return new DatabaseSync(':memory:', { allowExtension: true })
  } catch {
    return null
  }
}

/** Calls a function of the C library. A missing function counts as one that has failed. */
function returnsZero(database: Loader, name: string): boolean {
  try {
    database.loadExtension('libc.so.6', name)
    return true
  } catch {
    return false
  }
}
