// An ordinary user with an empty home folder, Node.js and npm, and a clone of this checkout's files.

import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'
import { tmpdir } from 'node:os'
import { delimiter, dirname, join } from 'node:path'
import { eventually } from '../support/until.ts'

export const ROOT = join(import.meta.dirname, '../..')
const NOBODY = 65_534
const ids = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : {}
/** Without what npm adds for scripts, which has the programs of this project's packages. */
const PATH = (process.env['PATH'] ?? '')
  .split(delimiter)
  .filter(folder => !folder.includes('node_modules'))
/** How this machine reaches its registries. */
const NETWORK = /^(NODE_EXTRA_CA_CERTS|SSL_CERT_|PIP_(CERT|INDEX_URL)|GOPROXY|(https?|no)_proxy)/i

export class Newcomer {
  /** With as much as a path may have. */
  readonly home = realpathSync(mkdtempSync(join(tmpdir(), 'slotcast néwcomer ')))
  readonly clone = join(this.home, 'clone')
  readonly temporary = join(this.home, 'tmp')
  /** Of `npm install -g`. */
  readonly prefix = join(this.home, 'global')
  readonly #environment
  readonly #running = new Set<Running>()

  constructor() {
    const registry = execFileSync('npm', ['config', 'get', 'registry'], { encoding: 'utf8' })
    this.#environment = {
      ...Object.fromEntries(Object.entries(process.env).filter(([name]) => NETWORK.test(name))),
      PATH: [join(this.prefix, 'bin'), ...PATH].join(delimiter),
      HOME: this.home,
      TMPDIR: this.temporary,
      npm_config_prefix: this.prefix,
      npm_config_registry: registry.trim(),
      npm_config_audit: 'false',
      npm_config_prefer_offline: 'true',
    }
    for (const folder of [this.temporary, join(this.prefix, 'lib')])
      mkdirSync(folder, { recursive: true })
    const listed = ['ls-files', '-z', '--cached', '--others', '--exclude-standard']
    for (const name of execFileSync('git', listed, { cwd: ROOT, encoding: 'utf8' }).split('\0')) {
      if (name === '' || !existsSync(join(ROOT, name))) continue
      mkdirSync(dirname(join(this.clone, name)), { recursive: true })
      cpSync(join(ROOT, name), join(this.clone, name))
    }
    const watcher = readFileSync(join(ROOT, 'test/support/node-exits.ts'), 'utf8')
    writeFileSync(join(this.home, 'node-exits.mjs'), stripTypeScriptTypes(watcher))
    this.#own(this.home)
  }

  /** Copies the packages of this checkout into the clone, which takes a fraction of the time of `npm ci`. */
  copyDependencies(): void {
    const [from, to] = [join(ROOT, 'node_modules'), join(this.clone, 'node_modules')]
    const filter = (path: string) => path !== join(from, '.cache')
    cpSync(from, to, { recursive: true, verbatimSymlinks: true, filter })
    this.#own(to)
  }

  /** Makes a folder, with the files of `from`. */
  folder(name: string, from?: string): string {
    const path = join(this.home, name)
    mkdirSync(path)
    if (from !== undefined) cpSync(from, path, { recursive: true })
    this.#own(path)
    return path
  }

  /** Starts a shell command in a process group of its own, as a terminal does. */
  start(command: string, cwd: string): Running {
    const running = new Running(command, { cwd, env: this.#environment, ...ids })
    this.#running.add(running)
    return running
  }

  /** @returns what the command printed. It must succeed */
  async run(command: string, cwd: string): Promise<string> {
    const running = this.start(command, cwd)
    assert.equal(await running.ended, 0, `${command}\n${running.output}`)
    return running.output
  }

  async leave(): Promise<void> {
    await Promise.all([...this.#running].map(running => running.interrupt()))
    execFileSync('chmod', ['-R', 'u+w', this.home])
    rmSync(this.home, { recursive: true, force: true })
  }

  #own(path: string): void {
    if ('uid' in ids) execFileSync('chown', ['-R', `${NOBODY}:${NOBODY}`, path])
  }
}

export class Running {
  output = ''
  readonly child
  /** The exit code, once nothing holds its output any more. */
  readonly ended: Promise<number | null>
  #hasEnded = false

  constructor(command: string, options: object) {
    this.child = spawn('sh', ['-c', command], {
      ...options,
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    for (const stream of [this.child.stdout, this.child.stderr])
      stream.setEncoding('utf8').on('data', text => {
        this.output += text
      })
    this.ended = once(this.child, 'close').then(([code]) => {
      this.#hasEnded = true
      return code
    })
  }

  async prints(pattern: RegExp): Promise<RegExpMatchArray> {
    await eventually(() => this.#hasEnded || pattern.test(this.output))
    return this.output.match(pattern) ?? assert.fail(`no ${pattern} in:\n${this.output}`)
  }

  /** Ctrl-C. */
  async interrupt(): Promise<void> {
    if (!this.#hasEnded) process.kill(-(this.child.pid as number), 'SIGINT')
    await this.ended
  }
}
