// Shows which files of the compiled program a process has loaded.

import { readFileSync } from 'node:fs'

/** A flag of Node.js, by which the process notes them in the file at `path`. */
export function notingLoads(path: string): string {
  const code = `import { appendFileSync } from 'node:fs'
    import { registerHooks } from 'node:module'
    registerHooks({ load: (url, context, next) => (appendFileSync(${JSON.stringify(path)}, url + '\\n'), next(url, context)) })`
  return `--import=data:text/javascript,${encodeURIComponent(code)}`
}

export function hasLoadedS3(path: string): boolean {
  const urls = new Set(readFileSync(path, 'utf8').match(/^file:.*/gm))
  return [...urls].some(url => readFileSync(new URL(url), 'utf8').includes('AWS4-HMAC-SHA256'))
}
