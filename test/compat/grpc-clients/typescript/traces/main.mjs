// A service with traces: `main.mjs ADDRESS QUEUE [NEXT]` works QUEUE, and adds each job, and each line of its input, to
// NEXT. A job with `{ "failIn": ["typescript"] }` fails once.

import { createInterface } from 'node:readline'
import { context, trace } from '@opentelemetry/api'
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks'
import { OTLPTraceExporter } from '@opentelemetry/exporter-trace-otlp-proto'
import { resourceFromAttributes } from '@opentelemetry/resources'
import { BatchSpanProcessor, TracerProvider } from '@opentelemetry/sdk-trace'
import { connect } from 'slotcast-client'
import { tracing } from 'slotcast-client/tracing'

const provider = new TracerProvider({
  resource: resourceFromAttributes({ 'service.name': 'typescript' }),
  spanProcessors: [new BatchSpanProcessor({ exporter: new OTLPTraceExporter() })],
})
trace.setGlobalTracerProvider(provider)
context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable())
const tracer = trace.getTracer('service')

const [address, queue, next] = process.argv.slice(2)
const client = await connect({ seeds: [address], connectMs: 30_000, middleware: [tracing()] })

async function handle({ data, delivery }) {
  tracer.startSpan('inside').end()
  if (delivery === 1 && data?.failIn?.includes('typescript'))
    throw new Error('cannot charge', { cause: new Error('connection reset') })
  if (next !== undefined) await client.queue(next).add(data)
  console.log('handled')
}

client.queue(queue).work(handle, { backoffMs: [10, 10] })
console.log('ready')
for await (const line of createInterface({ input: process.stdin })) {
  await tracer.startActiveSpan('request', async span => {
    await client.queue(next).add(JSON.parse(line))
    span.end()
  })
  console.log('added')
}
await client.close()
await provider.shutdown()
