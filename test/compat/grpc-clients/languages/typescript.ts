// The package `slotcast-client`, installed in a project outside the checkout.

import { execFileSync } from 'node:child_process'
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import type { Language } from './language.ts'

const ROOT = resolve(import.meta.dirname, '../../../..')
const PACKAGE = join(ROOT, 'dist/package')
let project: string | null = null

function isStale(): boolean {
  const builtAt = statSync(join(PACKAGE, 'package.json'), { throwIfNoEntry: false })?.mtimeMs ?? 0
  return readdirSync(join(ROOT, 'src/client'), { recursive: true }).some(
    name => statSync(join(ROOT, 'src/client', String(name))).mtimeMs > builtAt,
  )
}

/** @returns the folder of the package */
export function buildPackage(): string {
  if (isStale()) execFileSync('npm', ['run', 'build'], { cwd: ROOT })
  return PACKAGE
}

/** @returns the folder of the project, which has the programs of the contract */
export function installTypescript(): string {
  if (project !== null) return project
  buildPackage()
  const folder = mkdtempSync(join(tmpdir(), 'slotcast-typescript-'))
  process.on('exit', () => rmSync(folder, { recursive: true, force: true }))
  const flags = ['--install-links', '--prefer-offline', '--no-audit', '--no-fund']
  execFileSync('npm', ['install', ...flags, '--prefix', folder, PACKAGE], { cwd: folder })
  cpSync(join(import.meta.dirname, '../typescript'), folder, { recursive: true })
  project = folder
  return folder
}

/** The program for traces gets a project of its own, so that the others run without OpenTelemetry. */
export function tracesCommand(): string[] {
  const folder = join(installTypescript(), 'traces')
  const modules = join(folder, 'node_modules')
  if (!existsSync(modules)) {
    cpSync(PACKAGE, join(modules, 'slotcast-client'), { recursive: true })
    symlinkSync(join(ROOT, 'node_modules/@opentelemetry'), join(modules, '@opentelemetry'))
  }
  return [process.execPath, join(folder, 'main.mjs')]
}

export const typescript: Language = {
  name: 'typescript',
  missing: () => false,
  build: installTypescript,
  get command() {
    return [process.execPath, join(installTypescript(), 'main.mjs')]
  },
  jobCommands: () => ({ typescript: [process.execPath, join(installTypescript(), 'jobs.mjs')] }),
}
