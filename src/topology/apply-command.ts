// Applies a meta command to a map. The state machine does it for entries, and a dry run for its own copy.

import { ELASTIC_LEVEL } from '../base/level.ts'
import type { Ms } from '../base/types.ts'
import {
  beginRebalance,
  changeSettings,
  endRebalance,
  holdLevel,
  raiseLevel,
} from './cluster-rules.ts'
import { shapeFault } from './command-shapes.ts'
import { beginLoad, breakLoad, endLoad, finishLoad, loadObstacle } from './load-rules.ts'
import type { Rule, Taken } from './map-edits.ts'
import type { MetaCommand, MetaCommands } from './meta-command.ts'
import {
  abortMove,
  addRequest,
  beginMove,
  cancelRequest,
  commitMove,
  finishMove,
} from './move-rules.ts'
import { addToken, join, removeNode, setState } from './node-rules.ts'
import { addShard, beginChange, cancelChange, noteMembers, setHome } from './shard-rules.ts'
import type { SlotMap } from './slot-map.ts'

const RULES: { readonly [K in keyof MetaCommands]: Rule<K> } = {
  TOKEN: addToken,
  JOIN: join,
  STATE: setState,
  REMOVE: removeNode,
  CHANGE: beginChange,
  'CANCEL-CHANGE': cancelChange,
  MEMBERS: noteMembers,
  HOME: setHome,
  SHARD: addShard,
  REQUEST: addRequest,
  CANCEL: cancelRequest,
  MOVE: beginMove,
  COMMIT: commitMove,
  ABORT: abortMove,
  DONE: finishMove,
  'BEGIN-LOAD': beginLoad,
  'BREAK-LOAD': breakLoad,
  'END-LOAD': endLoad,
  'LOAD-DONE': finishLoad,
  SET: changeSettings,
  REBALANCE: beginRebalance,
  'END-REBALANCE': endRebalance,
  LEVEL: raiseLevel,
  HOLD: holdLevel,
}

/** The refusal of a command that names another version of the map. */
export const MAP_CHANGED = 'the map has changed meanwhile'

/**
 * @param command its fields may be anything
 * @param at Unix time of its entry
 * @returns a text: why it is refused
 */
export function applyCommand(map: SlotMap, command: MetaCommand, at: Ms): Taken | string {
  const fault = shapeFault(command.kind, command)
  if (fault !== null) return fault
  if (map.epoch === 0) return 'the cluster is not founded yet'
  if (map.level < ELASTIC_LEVEL && command.kind !== 'LEVEL')
    return `this needs level ${ELASTIC_LEVEL}, and the cluster is at level ${map.level}`
  if (command.version !== undefined && command.version !== map.version) return MAP_CHANGED
  const result =
    (changesSlots(command) ? loadObstacle(map) : null) ?? applyRule(command.kind, map, command, at)
  if (typeof result === 'string' || result.map === map) return result
  return { ...result, map: result.map.with({ version: map.version + 1 }) }
}

function changesSlots(command: MetaCommand): boolean {
  if (command.kind === 'REBALANCE') return command.movesSlots
  return command.kind === 'REQUEST' || command.kind === 'SHARD'
}

function applyRule<K extends keyof MetaCommands>(
  kind: K,
  map: SlotMap,
  command: MetaCommand<K>,
  at: Ms,
): Taken | string {
  return RULES[kind](map, command, at)
}
