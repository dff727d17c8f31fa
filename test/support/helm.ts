// The paths of the programs that render and install the chart. `.ci/run` installs them.

import { existsSync } from 'node:fs'
import { INSTALLED } from './redis-servers.ts'

export const HELM: string = process.env.HELM ?? `${INSTALLED}/helm/bin/helm`
export const KUBECTL: string = process.env.KUBECTL ?? `${INSTALLED}/helm/bin/kubectl`

/** Why they cannot run, or false: what node:test takes for `skip`. */
export const HELM_MISSING: string | false =
  ![HELM, KUBECTL].every(existsSync) && 'helm or kubectl is not installed; set HELM and KUBECTL'
