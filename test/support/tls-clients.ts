// Whether clients have connected to a cluster with TLS.

import assert from 'node:assert/strict'
import type { LocalCluster } from '../chaos/cluster.ts'

/** Fails if no client has. */
export async function checkTlsWasUsed(cluster: LocalCluster): Promise<void> {
  const texts = await Promise.all(
    cluster.nodes.map(({ number }) => cluster.metrics(number).catch(() => '')),
  )
  assert.ok(texts.some(text => /^slotcast_tls_handshakes_total [1-9]/m.test(text)))
}
