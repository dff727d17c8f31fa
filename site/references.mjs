// Generates the API references of the four libraries, each with the tool of its language.

import { execFileSync } from 'node:child_process'
import { cpSync, globSync, readFileSync, rmSync } from 'node:fs'
import { basename, delimiter, join } from 'node:path'
import { PUBLIC, ROOT, SITE, STAGE, WORK } from './folders.mjs'

/** A link with a target leaves VitePress, whose router knows only its own pages. */
export const REFERENCES = [
  { text: 'TypeScript API', link: '/api/typescript/index.html', target: '_self' },
  { text: 'Python API', link: '/api/python/slotcast.html', target: '_self' },
  { text: 'Go API', link: '/api/go/index.html' },
  { text: 'Java API', link: '/api/java/index.html', target: '_self' },
]

const PDOC = 'pdoc==16.0.0'
const CLASSPATH_GOAL = 'org.apache.maven.plugins:maven-dependency-plugin:3.11.0:build-classpath'
/** These short runs end before the optimizing compiler pays off. */
const JVM_FLAGS = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC']
const RUN_MS_MAX = 600_000

function run(program, args, { cwd = SITE, env = {} } = {}) {
  try {
    const options = { cwd, env: { ...process.env, ...env }, timeout: RUN_MS_MAX }
    execFileSync(program, args, { ...options, stdio: 'inherit' })
  } catch (error) {
    if (error.code !== 'ENOENT') throw error
    throw new Error(
      `The API references need ${program}. --pages-only builds the site without them.`,
    )
  }
}

function typescript(out) {
  run(process.execPath, ['node_modules/typedoc/bin/typedoc', '--out', out])
}

export function python(out, work = WORK) {
  const library = join(ROOT, 'clients/python')
  const venv = join(work, 'venv')
  const interpreter = join(venv, 'bin/python')
  // The outer pip does the work, which saves installing one into the environment.
  run('python3', ['-m', 'venv', '--without-pip', venv])
  const pip = ['-m', 'pip', '--python', interpreter, '--disable-pip-version-check']
  // pdoc imports the library, so it needs the library's dependencies too.
  run('python3', [...pip, 'install', '--quiet', '--no-compile', PDOC, `${library}[tracing]`])
  run(interpreter, ['pythondoc.py', out])
}

export function java(out, work = WORK) {
  // Maven builds a copy, so that it leaves the checkout alone. The sources need the stubs that it generates.
  const copy = join(work, 'java')
  const project = join(copy, 'clients/java')
  rmSync(copy, { recursive: true, force: true })
  for (const folder of ['clients/java', 'proto']) {
    const filter = path => basename(path) !== 'target'
    cpSync(join(ROOT, folder), join(copy, folder), { recursive: true, filter })
  }
  const settings = ['-Dcheckstyle.skip', '-Dmdep.outputFile=target/classpath']
  run('mvn', ['--quiet', '--batch-mode', ...settings, 'compile', CLASSPATH_GOAL], {
    cwd: project,
    env: { MAVEN_OPTS: process.env.MAVEN_OPTS ?? JVM_FLAGS.join(' ') },
  })
  const all = pattern => globSync(pattern, { cwd: project }).map(path => join(project, path))
  const jars = all('*/target/classpath').map(path => readFileSync(path, 'utf8'))
  run('javadoc', [
    ...JVM_FLAGS.map(flag => `-J${flag}`),
    ...['-quiet', '-notimestamp', '-Xdoclint:all,-missing', '-encoding', 'UTF-8', '-d', out],
    ...['-windowtitle', 'Slotcast for Java', '-doctitle', 'Slotcast for Java'],
    ...['-overview', join(project, 'client/src/main/javadoc/overview.html')],
    ...['-header', '<a href="{@docRoot}/../../docs/index.html">Slotcast manual</a>'],
    ...['-classpath', [...all('*/target/classes'), ...jars].join(delimiter)],
    ...['-sourcepath', all('*/src/main/java').join(delimiter)],
    ...['-subpackages', 'io.slotcast', '-exclude', 'io.slotcast.internal'],
  ])
}

export function makeReferences() {
  for (const make of [typescript, python, java]) {
    console.log(`The API reference for ${make.name}`)
    make(join(PUBLIC, 'api', make.name))
  }
  console.log('The API reference for go')
  run('go', ['run', 'godoc.go', join(ROOT, 'clients/go'), join(STAGE, 'api/go')])
}
