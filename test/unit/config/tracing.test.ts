import assert from 'node:assert/strict'
import { test } from 'node:test'
import { tracingPlan } from '../../../src/config/tracing.ts'

const UNSET = { endpoint: '', sampleRatio: null }
const BASE = { OTEL_EXPORTER_OTLP_ENDPOINT: 'http://c:4318/' }
const PLAN = { url: 'http://c:4318/v1/traces', ratio: 1 }

test('the variables of OpenTelemetry switch traces on and off', () => {
  const plan = (more: Record<string, string>) => tracingPlan(UNSET, { ...BASE, ...more })
  assert.equal(tracingPlan(UNSET, {}), null)
  assert.deepEqual(plan({}), PLAN)
  assert.deepEqual(plan({ OTEL_TRACES_SAMPLER_ARG: '0.25' }), { ...PLAN, ratio: 0.25 })
  assert.deepEqual(plan({ OTEL_TRACES_SAMPLER: 'parentbased_always_off' }), { ...PLAN, ratio: 0 })
  const url = 'https://other/x'
  assert.deepEqual(plan({ OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: url }), { ...PLAN, url })
  assert.equal(plan({ OTEL_SDK_DISABLED: 'true' }), null)
  assert.equal(plan({ OTEL_TRACES_EXPORTER: 'none' }), null)
  for (const wrong of [
    { OTEL_TRACES_SAMPLER_ARG: '2' },
    { OTEL_TRACES_SAMPLER_ARG: 'half' },
    { OTEL_EXPORTER_OTLP_PROTOCOL: 'grpc' },
    { OTEL_EXPORTER_OTLP_ENDPOINT: 'c:4317' },
  ])
    assert.ok(plan(wrong) instanceof Error, JSON.stringify(wrong))
})

test('the options of a node come before the variables', () => {
  const options = { endpoint: 'http://own:1', sampleRatio: 0 }
  const plan = tracingPlan(options, { ...BASE, OTEL_TRACES_SAMPLER_ARG: '0.5' })
  assert.deepEqual(plan, { url: 'http://own:1/v1/traces', ratio: 0 })
})
