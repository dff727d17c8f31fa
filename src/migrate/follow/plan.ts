// The file in the work directory that says what is followed, and by which load. It has no password.

import { closeSync, fsyncSync, openSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { OperationalError } from '../../base/errors.ts'
import type { SelectionFlags } from '../selection.ts'

/** The flags of `follow` that name the source and its keys. Paths are absolute. */
export type PlanFlags = SelectionFlags & {
  readonly from: string
  readonly fromUser?: string
  readonly fromPasswordFile?: string
  readonly fromCacert?: string
  readonly fromCert?: string
  readonly fromKey?: string
}

export type Plan = PlanFlags & {
  /** Only a load with this name belongs to the directory. */
  readonly loadName: string
  /** 0: the load has not begun. */
  readonly loadId: number
}

const FILE = 'plan.json'

/** @returns null: `follow` has never run here @throws OperationalError */
export function readPlan(workDir: string): Plan | null {
  const path = join(workDir, FILE)
  try {
    const plan: Plan = JSON.parse(readFileSync(path, 'utf8'))
    if (typeof plan.loadName === 'string' && typeof plan.from === 'string') return plan
    throw new Error('it is not a plan of `slotcast migrate follow`')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null
    throw new OperationalError('CONFIG', `${path}: ${(error as Error).message}`, error)
  }
}

export function writePlan(workDir: string, plan: Plan): void {
  const path = join(workDir, FILE)
  try {
    const descriptor = openSync(`${path}.new`, 'w', 0o600)
    writeFileSync(descriptor, `${JSON.stringify(plan, null, 2)}\n`)
    fsyncSync(descriptor)
    closeSync(descriptor)
    renameSync(`${path}.new`, path)
  } catch (error) {
    throw new OperationalError('DISK', `${path}: ${(error as Error).message}`, error)
  }
}
