// Credentials that add one header to each call, over the connection of other credentials.

import { CallCredentials, type ChannelCredentials, Metadata } from '@grpc/grpc-js'
import { type Connector, WrappedCredentials } from './wrapped-credentials.ts'

export class MetadataCredentials extends WrappedCredentials {
  readonly #added: CallCredentials

  /** @param value is asked at each call */
  constructor(inner: ChannelCredentials, name: string, value: () => string) {
    super(inner)
    this.#added = CallCredentials.createFromMetadataGenerator((_options, done) => {
      const metadata = new Metadata()
      metadata.set(name, value())
      done(null, metadata)
    })
  }

  protected override changesOf(connector: Connector): Partial<Connector> {
    return { getCallCredentials: () => connector.getCallCredentials().compose(this.#added) }
  }
}
