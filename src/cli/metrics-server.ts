// Serves the metrics of a tool that runs for long, for its flag `--metrics`.

import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import type { Metrics } from '../base/metrics.ts'
import { PROMETHEUS_CONTENT_TYPE, prometheusText } from '../base/prometheus.ts'
import { orRefuse } from '../config/command-line.ts'
import { parseAddress } from '../config/values.ts'
import { refuse } from './ctl/output/output.ts'

export async function serveMetrics(address: string, metrics: Metrics): Promise<Server> {
  const { host, port } = orRefuse('--metrics', parseAddress(address))
  const server = createServer(({ url }, response) => {
    if (url?.split('?')[0] !== '/metrics') response.writeHead(404).end()
    else response.setHeader('content-type', PROMETHEUS_CONTENT_TYPE).end(prometheusText(metrics))
  })
  await once(server.listen(port, host), 'listening').catch(({ message }: Error) =>
    refuse(`--metrics: ${message}`),
  )
  return server
}
