// The file in the work directory that says what is followed, and by which load. It has no password.

import { join } from 'node:path'
import { OperationalError } from '../../base/errors.ts'
import type { SelectionFlags } from '../selection.ts'
import { WorkFile } from '../work-file.ts'

/** The flags of `follow` that name the source, its keys and the target. Paths are absolute. */
export type PlanFlags = SelectionFlags & {
  readonly from: string
  readonly fromUser?: string
  readonly fromPasswordFile?: string
  readonly fromCacert?: string
  readonly fromCert?: string
  readonly fromKey?: string
  readonly fromServerName?: readonly string[]
  /** By the names of the flags. */
  readonly target?: Readonly<Record<string, string | boolean>>
}

export type Plan = PlanFlags & {
  /** Only a load with this name belongs to the directory. */
  readonly loadName: string
  /** 0: the load has not begun. */
  readonly loadId: number
}

const fileIn = (workDir: string): WorkFile<Plan> => new WorkFile(join(workDir, 'plan.json'))

/** @returns null: `follow` has never run here @throws OperationalError */
export function readPlan(workDir: string): Plan | null {
  const file = fileIn(workDir)
  const plan = file.read()
  if (plan === null || (typeof plan.loadName === 'string' && typeof plan.from === 'string'))
    return plan
  throw new OperationalError('CONFIG', `${file.path} is not a plan of \`slotcast migrate follow\``)
}

export function writePlan(workDir: string, plan: Plan): void {
  fileIn(workDir).write(plan)
}
