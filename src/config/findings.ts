// What reading a configuration finds wrong with it. No message contains a secret.

import { readFileSync } from 'node:fs'

export const PASSWORD = 'node.security.password'

/**
 * A secret that cannot be read with certainty. It refuses a first start. In a cluster that exists it is only a warning,
 * because that cluster may depend on the text as it is written.
 */
type Doubt = { readonly key: string; readonly cause: string; readonly cure: string }

export type ConfigFindings = {
  /** Each refuses the start. */
  readonly faults: string[]
  readonly warnings: string[]
  readonly doubts: Doubt[]
}

/**
 * Makes a fault or a warning of each doubt.
 *
 * @param joins the node joins a cluster, and gets its users from there
 */
export function settleDoubts(findings: ConfigFindings, dataDir: string, joins: boolean): void {
  for (const { key, cause, cure } of findings.doubts) {
    const isKept = hasCluster(dataDir) || (joins && key === PASSWORD)
    findings[isKept ? 'warnings' : 'faults'].push(`${cause}. ${cure}`)
  }
}

/** Whether the data belongs to a cluster that has been bootstrapped (storage/roster-file.ts). */
export function hasCluster(dataDir: string): boolean {
  try {
    return /"clusterId":"[^"]/.test(readFileSync(`${dataDir}/cluster`, 'latin1'))
  } catch {
    return false
  }
}
