// clients/go. Its programs are built as a user builds them: in a module of their own, outside of the checkout.

import { spawnSync } from 'node:child_process'
import { createHash, randomUUID } from 'node:crypto'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
} from 'node:fs'
import { tmpdir, userInfo } from 'node:os'
import { delimiter, dirname, join } from 'node:path'
import { missingGo } from '../../../support/go.ts'
import { directory, type Language } from './language.ts'

/** A compiler on a busy machine, with modules that may have to be fetched. */
export const RUN_MS_MAX = 240_000
const HOME = join(tmpdir(), `slotcast-go-${userInfo().uid}`)

export const GO_CLIENT = join(import.meta.dirname, '../../../../clients/go')
const EXAMPLE = `${directory('go')}main.go`
/** Its version is that of the library's OpenTelemetry. The latest one could ask for another gRPC, or a newer Go. */
const OTLP_EXPORTER = 'go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp@v1.48.0'

export const PGX = 'github.com/jackc/pgx/v5@v5.14.1'

export const go: Language = {
  name: 'go',
  missing: () => missingGo(GO_CLIENT),
  build: () => void buildGo(EXAMPLE),
  get command() {
    return [join(moduleOf(EXAMPLE), 'main')]
  },
  jobCommands: () => ({ go: [buildGo(join(import.meta.dirname, '../go/jobs/main.go'))] }),
}

/** The program that sends its spans to an OTLP endpoint. */
export function tracesCommand(): string[] {
  return [buildGo(join(import.meta.dirname, '../go/traces/main.go'), [OTLP_EXPORTER])]
}

/** Builds the program with this one source file. @returns the path of the executable */
export function buildGo(main: string, pinned: readonly string[] = []): string {
  const module = goModule(main, pinned)
  const executable = join(module, 'main')
  if (!existsSync(executable)) {
    // Another test may be running the executable by the time that this one is done.
    const draft = `${executable}-${randomUUID()}`
    runIn(module, ['go', 'build', '-o', draft, '.'])
    renameSync(draft, executable)
  }
  return executable
}

/** Makes a module of this one source file, by the commands of docs/go.md. @returns its directory */
export function goModule(main: string, pinned: readonly string[] = []): string {
  return makeOnce(moduleOf(main), draft => {
    cpSync(main, join(draft, 'main.go'))
    initGoModule(draft, pinned)
  })
}

/** Turns a folder of source files into the module `program`, which depends on the client. */
export function initGoModule(folder: string, pinned: readonly string[] = []): void {
  const client = makeOnce(clientCopy(), draft => cpSync(GO_CLIENT, draft, { recursive: true }))
  runIn(folder, ['go', 'mod', 'init', 'program'])
  const use = ['-require', 'slotcast@v0.0.0', '-replace', `slotcast=${client}`]
  runIn(folder, ['go', 'mod', 'edit', ...use, ...pinned.map(each => `-require=${each}`)])
  runIn(folder, ['go', 'mod', 'tidy'])
}

/** Runs a tool, which finds this Node.js first. @returns its output */
export function runIn(cwd: string, command: readonly string[]): string {
  const [file = '', ...args] = command
  const { PATH } = process.env
  const path = `${dirname(process.execPath)}${delimiter}${PATH}`
  const env = { ...process.env, PATH: path, GOTOOLCHAIN: 'local', GOWORK: 'off' }
  const ran = spawnSync(file, args, { cwd, env, encoding: 'utf8', timeout: RUN_MS_MAX })
  if (ran.status === 0) return ran.stdout
  throw new Error(`${command.join(' ')} in ${cwd}: ${ran.error ?? ran.stdout + ran.stderr}`)
}

// Directories are named after their content. So they never change, and Go's build cache knows them again.

function clientCopy(): string {
  const hash = createHash('sha256')
  for (const name of readdirSync(GO_CLIENT, { recursive: true, encoding: 'utf8' }).sort()) {
    const path = join(GO_CLIENT, name)
    if (statSync(path).isFile()) hash.update(`${name}\0`).update(readFileSync(path))
  }
  return join(HOME, `client-${hash.digest('hex').slice(0, 16)}`)
}

function moduleOf(main: string): string {
  const hash = createHash('sha256').update(clientCopy()).update(readFileSync(main))
  return join(HOME, `program-${hash.digest('hex').slice(0, 16)}`)
}

/** Of two processes that make the same directory at once, the first one wins. */
function makeOnce(path: string, fill: (draft: string) => void): string {
  if (existsSync(path)) return path
  mkdirSync(HOME, { recursive: true, mode: 0o700 })
  const draft = mkdtempSync(join(HOME, 'draft-'))
  try {
    fill(draft)
    renameSync(draft, path)
  } catch (error) {
    if (!existsSync(path)) throw error
  } finally {
    rmSync(draft, { recursive: true, force: true })
  }
  return path
}
