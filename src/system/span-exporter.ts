// Makes spans of the records of commands, and sends them to a collector with OpenTelemetry's SDK.
//
// One request is in flight at a time. Spans that find the queue full are dropped.

import {
  ROOT_CONTEXT,
  SpanKind,
  SpanStatusCode,
  TraceFlags,
  type Tracer,
  trace,
} from '@opentelemetry/api'
import { OTLPTraceExporter } from '@opentelemetry/exporter-trace-otlp-proto'
import {
  defaultResource,
  detectResources,
  resourceAttributesEnvDetector,
  resourceFromAttributes,
  serviceNameEnvDetector,
} from '@opentelemetry/resources'
import {
  AlwaysOnSampler,
  BatchSpanProcessor,
  type SpanExporter,
  TracerProvider,
} from '@opentelemetry/sdk-trace'
import type { Logger } from '../base/log.ts'
import type { CommandRecord } from '../base/tracing.ts'
import { VERSION } from '../base/version.ts'

const BATCHES = {
  /** About 4 MiB. */
  maxQueueSize: 4096,
  /** Encoding so many holds the event loop for about a millisecond. */
  maxExportBatchSize: 128,
  scheduledDelayMillis: 1_000,
}
/** Least time between two lines about a collector that fails. */
const WARN_EVERY_MS = 60_000
/** `Date.now` has whole ms. Within this distance the finer clock of the process is taken to be right. */
const CLOCK_DISTANCE_MS = 2

export class SpanExport {
  readonly #provider: TracerProvider
  readonly #tracer: Tracer

  constructor(url: string, node: string, cluster: string, logger: Logger) {
    const own = resourceFromAttributes({
      'service.name': 'slotcast',
      'service.version': VERSION,
      'service.instance.id': node,
      'slotcast.cluster': cluster,
    })
    const exporter = logging(new OTLPTraceExporter({ url }), logger)
    this.#provider = new TracerProvider({
      resource: defaultResource()
        .merge(own)
        .merge(
          detectResources({ detectors: [resourceAttributesEnvDetector, serviceNameEnvDetector] }),
        ),
      // The broker has sampled already.
      sampler: new AlwaysOnSampler(),
      spanProcessors: [new BatchSpanProcessor({ exporter, ...BATCHES })],
    })
    this.#tracer = this.#provider.getTracer('slotcast', VERSION)
  }

  add({ name, parent, attributes, isFailed, stages, endedAt }: CommandRecord): void {
    const origin = wallOrigin()
    const remote = parent && { ...parent, traceFlags: TraceFlags.SAMPLED, isRemote: true }
    const span = this.#tracer.startSpan(
      name,
      { kind: SpanKind.SERVER, attributes, startTime: origin + (stages[0]?.at ?? endedAt) },
      remote === null ? ROOT_CONTEXT : trace.setSpanContext(ROOT_CONTEXT, remote),
    )
    if (isFailed) span.setStatus({ code: SpanStatusCode.ERROR })
    const within = trace.setSpan(ROOT_CONTEXT, span)
    for (const [i, stage] of stages.entries()) {
      const child = this.#tracer.startSpan(stage.name, { startTime: origin + stage.at }, within)
      child.end(origin + (stages[i + 1]?.at ?? endedAt))
    }
    span.end(origin + endedAt)
  }

  flush(): void {
    // `logging` has told of a failure.
    this.#provider.forceFlush().catch(() => {})
  }
}

/** The Unix time at which the monotonic clock was 0, in ms. */
function wallOrigin(): number {
  const origin = Date.now() - performance.now()
  const { timeOrigin } = performance
  return Math.abs(origin - timeOrigin) < CLOCK_DISTANCE_MS ? timeOrigin : origin
}

/** `exporter`, with a warning now and then while it fails. */
function logging(exporter: SpanExporter, logger: Logger): SpanExporter {
  let warnedAt = Number.NEGATIVE_INFINITY
  return {
    export: (spans, done) =>
      exporter.export(spans, result => {
        const { error } = result
        if (error !== undefined && performance.now() - warnedAt >= WARN_EVERY_MS) {
          warnedAt = performance.now()
          logger.warn({ reason: error.message || error.name }, 'the collector takes no traces')
        }
        done(result)
      }),
    shutdown: () => exporter.shutdown(),
  }
}
