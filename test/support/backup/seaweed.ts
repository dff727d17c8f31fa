// A real server for the protocol of S3, with all of its ports on 127.0.0.1.

import { spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { openSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { CreateBucketCommand, PutObjectCommand, S3Client } from '@aws-sdk/client-s3'
import { freePortBase } from '../ports.ts'
import { Scratch } from '../rdb-files.ts'
import { SEAWEEDFS } from '../redis-servers.ts'
import { until } from '../until.ts'

export const BUCKET = 'backups'
/** With these the SDK looks nowhere else for credentials or a region. */
export const AWS_VARIABLES = {
  AWS_ACCESS_KEY_ID: 'test-key',
  AWS_SECRET_ACCESS_KEY: 'test-secret',
  AWS_REGION: 'us-east-1',
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_CONFIG_FILE: '/dev/null',
  AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
}

const START_MS_MAX = 120_000
const PORT_FLAGS = ['s3', 'master', 'volume', 'filer'].flatMap(part => [
  `${part}.port`,
  `${part}.port.grpc`,
])

export type Seaweed = { readonly endpoint: string; readonly stop: () => Promise<unknown> }

/** Gives this process `AWS_VARIABLES` in place of the developer's. */
export function useTestCredentials(): void {
  for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) delete process.env[name]
  Object.assign(process.env, AWS_VARIABLES)
}

/** Waits until `BUCKET` takes objects. */
export async function startSeaweed(): Promise<Seaweed> {
  useTestCredentials()
  const scratch = new Scratch()
  const { AWS_ACCESS_KEY_ID: accessKey, AWS_SECRET_ACCESS_KEY: secretKey } = AWS_VARIABLES
  const identity = { name: 'test', credentials: [{ accessKey, secretKey }], actions: ['Admin'] }
  // Those of two nodes.
  const base = await freePortBase(2)
  const ports = [0, 100, 200, 300].flatMap(offset => [base + offset + 1, base + offset + 2])
  const flags = {
    ...Object.fromEntries(PORT_FLAGS.map((flag, i) => [flag, ports[i]])),
    ip: '127.0.0.1',
    'ip.bind': '127.0.0.1',
    dir: scratch.path,
    'master.telemetry': false,
    'master.peers': 'none',
    'master.volumeSizeLimitMB': 64,
    'volume.max': 32,
    'volume.minFreeSpace': 0,
    'filer.localSocket': join(scratch.path, 'filer.sock'),
    s3: true,
    's3.localSocket': join(scratch.path, 's3.sock'),
    's3.port.iceberg': 0,
    's3.config': scratch.write('s3.json', JSON.stringify({ identities: [identity] })),
  }
  const words = Object.entries(flags).map(([name, value]) => `-${name}=${value}`)
  const logPath = join(scratch.path, 'weed.log')
  const log = openSync(logPath, 'a')
  const child = spawn(SEAWEEDFS.path, ['-logtostderr', 'server', ...words], {
    cwd: scratch.path,
    env: { HOME: scratch.path, TMPDIR: scratch.path, AWS_EC2_METADATA_DISABLED: 'true' },
    stdio: ['ignore', log, log],
  })
  const ended = once(child, 'exit')
  const stop = (): Promise<unknown> => {
    child.kill('SIGKILL')
    return ended
  }
  process.once('exit', stop)
  const endpoint = `http://127.0.0.1:${ports[0]}`
  const client = new S3Client({ endpoint, forcePathStyle: true, maxAttempts: 1 })
  const isReady = async (): Promise<boolean> => {
    if (child.exitCode !== null) throw new Error(readFileSync(logPath, 'utf8').slice(-2_000))
    await client.send(new CreateBucketCommand({ Bucket: BUCKET })).catch(() => {})
    // It needs a volume and a lock, which come some seconds after the port.
    const put = new PutObjectCommand({
      Bucket: BUCKET,
      Key: randomUUID(),
      Body: Buffer.alloc(100_000),
      IfNoneMatch: '*',
    })
    return client.send(put).then(Boolean, () => false)
  }
  await until(isReady, 'SeaweedFS takes objects', START_MS_MAX, 250).catch(async error => {
    await stop()
    throw error
  })
  client.destroy()
  return { endpoint, stop }
}
