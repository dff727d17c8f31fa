// Clients of grpc-js, whose calls carry the login and the database.

import { Client, InterceptingCall, type Interceptor, Metadata, status } from '@grpc/grpc-js'
import type { Credentials } from '../credentials.ts'
import { mayUseProxy } from './proxy.ts'
import { withValidServerName } from './server-name.ts'

/** Flow-control windows of a stream and of the connection. The default of 64 KiB is full after a few milliseconds. */
const WINDOW_BYTES = 1024 * 1024
const KEEPALIVE_MS = 10_000
const KEEPALIVE_TIMEOUT_MS = 3_000

const CHANNEL_OPTIONS = {
  // A node bounds its replies, with a clear error. A limit here would break the session, and all of its calls.
  'grpc.max_receive_message_length': -1,
  'grpc.max_send_message_length': -1,
  'grpc-node.flow_control_window': WINDOW_BYTES,
  // A shared connection would have a backoff of its own, in addition to the client's.
  'grpc.use_local_subchannel_pool': 1,
  'grpc.enable_retries': 0,
} as const

const KEEPALIVE_OPTIONS = {
  'grpc.keepalive_time_ms': KEEPALIVE_MS,
  'grpc.keepalive_timeout_ms': KEEPALIVE_TIMEOUT_MS,
  'grpc.keepalive_permit_without_calls': 1,
} as const

/** @param pings false: the caller notices a dead node itself */
export function dial(address: string, credentials: Credentials, { pings = true } = {}): Client {
  const { channel, isSecure } = credentials
  return new Client(address, isSecure ? withValidServerName(channel, address) : channel, {
    ...CHANNEL_OPTIONS,
    ...(pings && KEEPALIVE_OPTIONS),
    'grpc.enable_http_proxy': Number(mayUseProxy(address, credentials)),
    interceptors: [withMetadata(credentials)],
  })
}

function withMetadata(credentials: Credentials): Interceptor {
  return (options, nextCall) =>
    new InterceptingCall(nextCall(options), {
      start(metadata, listener, next) {
        try {
          for (const [name, value] of Object.entries(credentials.metadata()))
            metadata.set(name, value)
        } catch (error) {
          // The application's function for the password has thrown. The caller is not listening yet.
          const details = `no password: ${error instanceof Error ? error.message : error}`
          const failure = { code: status.UNKNOWN, details, metadata: new Metadata() }
          queueMicrotask(() => listener.onReceiveStatus(failure))
          return
        }
        next(metadata, listener)
      },
    })
}
