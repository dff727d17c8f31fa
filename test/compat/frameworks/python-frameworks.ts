// The frameworks for Python. Their packages come from PyPI, each at the version that a file of requirements names.

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { cachePath, type Framework, programPath } from './framework.ts'
import { once, run } from './install.ts'

const { SLOTCAST_PYTHON: PYTHON = 'python3' } = process.env
const FETCH = ['-m', 'pip', 'install', '--quiet', '--no-deps', '--retries=1']

/** The packages of one file of programs/python/requirements, in a folder of their own. */
function packages(name: string) {
  const requirements = programPath(`python/requirements/${name}.txt`)
  const folder = cachePath(`python-${name}`)
  const installed = join(folder, 'requirements.txt')
  const install = once(async () => {
    const wanted = readFileSync(requirements, 'utf8')
    if (existsSync(installed) && readFileSync(installed, 'utf8') === wanted) return false
    rmSync(folder, { recursive: true, force: true })
    try {
      await run('/', PYTHON, ...FETCH, '--target', folder, '--requirement', requirements)
    } catch (error) {
      return `pip does not get the packages: ${(error as Error).message.trim().split('\n').at(-1)}`
    }
    writeFileSync(installed, wanted)
    return false
  })
  return (program: string): Pick<Framework, 'install' | 'command'> => ({
    install,
    command: ['/usr/bin/env', `PYTHONPATH=${folder}`, PYTHON, programPath(`python/${program}`)],
  })
}

/** A program of programs/python that needs Celery, RQ or redis-py. CI installs no other packages. */
export const withCeleryAndRq = packages('celery-rq')
const withOthers = packages('others')
/** arq needs an older redis-py than the others. */
const withArq = packages('arq')
const withStreaq = packages('streaq')

export const PYTHON_FRAMEWORKS: readonly Framework[] = [
  {
    name: 'celery',
    modes: ['plain', 'sentinel'],
    flows: ['results', 'eta', 'retry', 'chord-and-group', 'worker-killed'],
    longFlows: ['remote-control'],
    ...withCeleryAndRq('celery_flows.py'),
  },
  {
    name: 'rq',
    modes: ['plain', 'sentinel'],
    flows: ['jobs', 'unique', 'scheduler', 'failed-registry', 'worker-killed'],
    longFlows: [],
    ...withCeleryAndRq('rq_flows.py'),
  },
  {
    name: 'redis-py-lock',
    modes: ['plain', 'sentinel', 'cluster'],
    flows: [],
    longFlows: ['exclusion', 'renewal', 'expiry'],
    ...withCeleryAndRq('lock_flows.py'),
  },
  {
    name: 'dramatiq',
    modes: ['plain', 'sentinel', 'cluster'],
    flows: [],
    longFlows: ['results', 'delay', 'retry', 'worker-killed'],
    ...withOthers('dramatiq_flows.py'),
  },
  {
    name: 'huey',
    modes: ['plain', 'sentinel'],
    flows: [],
    longFlows: ['results', 'delay', 'retry', 'priority', 'lock'],
    ...withOthers('huey_flows.py'),
  },
  {
    name: 'taskiq',
    modes: ['plain', 'sentinel', 'cluster'],
    flows: [],
    longFlows: ['results', 'retry', 'delay', 'worker-killed'],
    ...withOthers('taskiq_flows.py'),
  },
  {
    name: 'channels',
    modes: ['plain', 'sentinel'],
    flows: [],
    longFlows: ['core-layer', 'groups', 'pubsub-layer', 'expiry'],
    ...withOthers('channels_flows.py'),
  },
  {
    name: 'arq',
    modes: ['plain', 'sentinel'],
    flows: [],
    longFlows: ['results', 'busy', 'delay', 'retry', 'worker-killed'],
    ...withArq('arq_flows.py'),
  },
  {
    name: 'streaq',
    modes: ['plain', 'sentinel', 'cluster'],
    flows: [],
    longFlows: ['results', 'delay', 'dependencies'],
    ...withStreaq('streaq_flows.py'),
  },
]
