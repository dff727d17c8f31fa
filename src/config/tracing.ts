// Where traces go and how many, by the options of a node or else by OpenTelemetry's variables.
//
// Platforms set these variables for all programs. So one that does not fit gives a warning, and the node starts without
// traces.

import type { NodeConfig } from './config.ts'
import { OPTIONS } from './table.ts'
import { parseOption } from './values.ts'
import type { Environment } from './written.ts'

export type TracingPlan = {
  /** Takes OTLP over HTTP. */
  readonly url: string
  readonly ratio: number
}

const TRACES_PATH = '/v1/traces'

/** @returns null: there are no traces. An error: why the variables cannot be followed */
export function tracingPlan(
  { endpoint, sampleRatio }: NodeConfig['node']['tracing'],
  environment: Environment,
): TracingPlan | Error | null {
  const url = endpoint === '' ? urlIn(environment) : withPath(endpoint)
  if (url === null || url instanceof Error) return url
  const ratio = sampleRatio ?? ratioIn(environment)
  return ratio instanceof Error ? ratio : { url, ratio }
}

function withPath(endpoint: string): string {
  const base = endpoint.replace(/\/$/, '')
  return base.endsWith(TRACES_PATH) ? base : base + TRACES_PATH
}

function urlIn(environment: Environment): string | Error | null {
  const {
    OTEL_SDK_DISABLED: disabled,
    OTEL_TRACES_EXPORTER: exporter,
    OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: whole,
    OTEL_EXPORTER_OTLP_ENDPOINT: base,
    OTEL_EXPORTER_OTLP_TRACES_PROTOCOL: own,
    OTEL_EXPORTER_OTLP_PROTOCOL: common,
  } = environment
  const url = whole || (base && withPath(base))
  if (!url || disabled?.toLowerCase() === 'true' || exporter === 'none') return null
  if ((own || common) === 'grpc') return new Error('OTLP is sent over HTTP, and not over gRPC')
  // The error must not repeat the URL, which may have a password.
  if (!/^https?:\/\//.test(url) || !URL.canParse(url))
    return new Error('the OTLP endpoint is not a URL with http or https')
  return url
}

function ratioIn(environment: Environment): number | Error {
  const { OTEL_TRACES_SAMPLER: sampler = '', OTEL_TRACES_SAMPLER_ARG: given } = environment
  if (sampler.endsWith('always_off')) return 0
  if (sampler.endsWith('always_on') || !given) return 1
  const ratio = parseOption(OPTIONS['node.tracing.sample_ratio'], given)
  return typeof ratio === 'number' ? ratio : new Error('OTEL_TRACES_SAMPLER_ARG is not in 0..1')
}
