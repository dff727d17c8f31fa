// The tracer of a process. It loads OpenTelemetry's SDK only if traces are switched on.

import type { Logger } from '../base/log.ts'
import type { Tracer } from '../base/tracing.ts'
import type { NodeConfig } from '../config/config.ts'
import { tracingPlan } from '../config/tracing.ts'

export type SystemTracer = Tracer & {
  /** Begins to send what waits. Nobody waits for it. */
  flush(): void
}

/** @returns null: there are no traces */
export function openTracer({ node, cluster }: NodeConfig, logger: Logger): SystemTracer | null {
  const plan = tracingPlan(node.tracing, process.env)
  if (plan instanceof Error) logger.warn({ reason: plan.message }, 'traces are off')
  if (plan === null || plan instanceof Error) return null
  const { url, ratio } = plan
  logger.info({ collector: new URL(url).host, ratio }, 'traces are on')
  const exporter = import('./span-exporter.ts')
    .then(({ SpanExport }) => new SpanExport(url, node.name, cluster.name, logger))
    .catch((error: Error) => logger.warn({ reason: error.message }, 'traces are off'))
  return {
    ratio,
    record: record => void exporter.then(loaded => loaded?.add(record)),
    flush: () => void exporter.then(loaded => loaded?.flush()),
  }
}
