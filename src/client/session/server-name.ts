// The server name of a TLS handshake (SNI).

import { isIP } from 'node:net'
import {
  type CallCredentials,
  ChannelCredentials,
  type ChannelOptions,
  type experimental,
} from '@grpc/grpc-js'

/** An undocumented field of grpc-js. A connector without it is left as it is. */
type Connector = experimental.SecureConnector & { connectionOptions?: { servername?: string } }

/**
 * Credentials that send no IP address as the server name. grpc-js would, and Node.js refuses that from version 25 on.
 * Without a name, Node.js checks the certificate against the address.
 */
export class HostNameOnlyCredentials extends ChannelCredentials {
  readonly #inner: ChannelCredentials

  constructor(inner: ChannelCredentials) {
    super()
    this.#inner = inner
  }

  _isSecure(): boolean {
    return this.#inner._isSecure()
  }

  _equals(other: ChannelCredentials): boolean {
    return other instanceof HostNameOnlyCredentials && this.#inner._equals(other.#inner)
  }

  _createSecureConnector(
    target: experimental.GrpcUri,
    options: ChannelOptions,
    ofCalls?: CallCredentials,
  ): experimental.SecureConnector {
    const connector: Connector = this.#inner._createSecureConnector(target, options, ofCalls)
    const tls = connector.connectionOptions
    if (tls?.servername !== undefined && isIP(tls.servername) !== 0) delete tls.servername
    return connector
  }
}
