// AdminService as commands of the node.

import type { AdminServiceService, ClientSession } from '../../../gen/slotcast/v1/admin_service.ts'
import type { Mappings } from '../unary.ts'
import { operationMappings } from './operations.ts'
import { queueMappings } from './queues.ts'
import * as read from './reading.ts'
import { each, flag, option, required, seconds, value, word, write } from './writing.ts'

/** What SLOWLOG GET takes for all. */
const ALL = -1n
const LINE_END = /\r?\n/

export const adminMappings: Mappings<AdminServiceService> = {
  ...operationMappings,
  ...queueMappings,
  info: {
    command: ['INFO', each('sections')],
    answer(reply) {
      const sections = read.text(reply).split(/^# /m).filter(Boolean)
      return {
        sections: sections.map(section => {
          const [name = '', ...lines] = section.split(LINE_END)
          return { name, fields: read.fieldsOf(lines, ':') }
        }),
      }
    },
  },
  clusterInfo: {
    command: ['CLUSTER', 'INFO'],
    answer(reply) {
      const fields = read.fieldsOf(read.text(reply).split(LINE_END), ':')
      const field = (name: string): string => fields[`cluster_${name}`] ?? ''
      return {
        ok: field('state') === 'ok',
        slotsAssigned: Number(field('slots_assigned')),
        slotsOk: Number(field('slots_ok')),
        knownNodes: Number(field('known_nodes')),
        leaders: Number(field('size')),
        configEpoch: BigInt(field('current_epoch')),
        fields,
      }
    },
  },
  getConfig: {
    command: [
      'CONFIG',
      'GET',
      word(({ patterns }) => (patterns.length === 0 ? '*' : '')),
      each('patterns'),
    ],
    answer(reply) {
      const settings: Record<string, string> = {}
      for (const [name, value] of read.named(reply)) settings[name] = read.text(value)
      return { settings }
    },
  },
  setConfig: {
    command: [
      'CONFIG',
      'SET',
      ({ settings }, args) => {
        const words = Object.entries(settings).flat()
        for (const word of words) args.text(word)
        return words.length === 0 ? 'settings is empty' : null
      },
    ],
    answer: read.nothing,
  },
  resetStats: { command: ['CONFIG', 'RESETSTAT'], answer: read.nothing },
  slowLog: {
    command: [
      'SLOWLOG',
      'GET',
      ({ count }, args) => (count === undefined ? null : write(args, 'count', count || ALL)),
    ],
    answer: reply => ({
      commands: read.items(reply).map(row => {
        const [id, at, micros, argv, address, name] = read.items(row)
        return {
          id: read.count(id),
          time: read.secondsOf(at),
          duration: read.durationOfMicros(read.integer(micros)),
          argv: read.bytesOfAll(argv),
          clientAddress: read.text(address),
          clientName: read.text(name),
        }
      }),
    }),
  },
  resetSlowLog: { command: ['SLOWLOG', 'RESET'], answer: read.nothing },
  latency: {
    command: ['LATENCY', 'LATEST'],
    answer: reply => ({
      events: read.items(reply).map(row => {
        const [event, at, last, worst] = read.items(row)
        return {
          event: read.text(event),
          lastTime: read.secondsOf(at),
          last: read.durationOf(read.integer(last)),
          worst: read.durationOf(read.integer(worst)),
        }
      }),
    }),
  },
  commandLatency: {
    command: ['LATENCY', 'HISTOGRAM', each('commands')],
    answer: reply => ({
      commands: [...read.named(reply)].map(([command, row]) => {
        const found = read.named(row)
        const buckets = read.pairs(found.get('histogram_usec'))
        return {
          command,
          calls: read.count(found.get('calls')),
          buckets: buckets.map(([micros, calls]) => ({
            atMost: read.durationOfMicros(read.integer(micros)),
            calls: read.count(calls),
          })),
        }
      }),
    }),
  },
  listClients: {
    command: ['CLIENT', 'LIST', word(({ ids }) => (ids.length > 0 ? 'ID' : '')), each('ids')],
    answer: reply => ({
      clients: read.text(reply).split(LINE_END).filter(Boolean).map(clientSession),
    }),
  },
  killClients: {
    command: [
      'CLIENT',
      'KILL',
      option('ID', 'id'),
      option('ADDR', 'address'),
      option('LADDR', 'localAddress'),
      seconds('MAXAGE', 'minAge'),
      // CLIENT KILL without a filter.
      ({ all }, args) => (args.count === 2 && !all ? 'a filter is required, or all' : null),
      'SKIPME',
      'YES',
    ],
    answer: reply => ({ killed: read.count(reply) }),
  },
  unblockClient: {
    command: [
      required('id'),
      'CLIENT',
      'UNBLOCK',
      value('id'),
      flag('withError', 'ERROR', 'TIMEOUT'),
    ],
    answer: reply => ({ unblocked: read.flag(reply) }),
  },
  pauseClients: {
    command: [
      required('duration'),
      'CLIENT',
      'PAUSE',
      value('duration'),
      flag('writesOnly', 'WRITE', 'ALL'),
    ],
    answer: read.nothing,
  },
  resumeClients: { command: ['CLIENT', 'UNPAUSE'], answer: read.nothing },
  saveSnapshots: {
    command: [flag('inBackground', 'BGSAVE', 'SAVE')],
    answer: read.nothing,
    alone: ({ inBackground }) => !inBackground,
  },
  lastSnapshots: { command: ['LASTSAVE'], answer: reply => ({ time: read.secondsOf(reply) }) },
  readmitNode: {
    command: [required('nodeId'), 'CLUSTER', 'READMIT', value('nodeId')],
    answer: read.nothing,
    alone: () => true,
  },
}

/** A line of CLIENT LIST: `id=7 addr=10.0.0.1:5 ...`. */
function clientSession(line: string): ClientSession {
  const fields = read.fieldsOf(line.split(' '), '=')
  const field = (name: string): string => fields[name] ?? ''
  const secondsOf = (name: string) => ({ seconds: BigInt(field(name)), nanos: 0 })
  return {
    id: BigInt(field('id')),
    address: field('addr'),
    localAddress: field('laddr'),
    name: field('name'),
    age: secondsOf('age'),
    idle: secondsOf('idle'),
    blocked: field('flags').includes('b'),
    lastCommand: field('cmd'),
    fields,
  }
}
