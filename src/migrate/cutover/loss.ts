// Notes that the source has taken writes after the cut-over, or may have. The note outlives the process that found out.

import { join } from 'node:path'
import { WorkFile } from '../work-file.ts'

type Loss = { readonly loadId: number; readonly text: string }

function fileIn(workDir: string): WorkFile<Loss> {
  return new WorkFile(join(workDir, 'loss.json'))
}

/** @returns why the target may lack writes of the source; null: nothing is known */
export function readLoss(workDir: string, loadId: number): string | null {
  const loss = fileIn(workDir).read()
  return loss?.loadId === loadId ? loss.text : null
}

/** The first cause stays. */
export function noteLoss(workDir: string, loadId: number, text: string): void {
  if (readLoss(workDir, loadId) === null) fileIn(workDir).write({ loadId, text })
}

/** @param event what has let the source take writes unseen */
export function mayHaveWritten(event: string): string {
  return `${event} after the cut-over, so the source may have taken writes that the target lacks`
}
