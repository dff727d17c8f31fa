// Objects in a bucket of S3, or of a server that speaks its protocol. The SDK finds the credentials.

import {
  DeleteObjectCommand,
  GetObjectCommand,
  PutObjectCommand,
  paginateListObjectsV2,
  S3Client,
  S3ServiceException,
} from '@aws-sdk/client-s3'
import { type ByteRange, type ObjectStore, StoreError } from './object-store.ts'

export type S3Options = {
  readonly bucket: string
  /** Empty, or ending with `/`. */
  readonly prefix: string
  readonly endpoint?: string | undefined
  readonly region?: string | undefined
  /** False for a server that refuses `If-None-Match`. Then `create` replaces an object. */
  readonly isConditional: boolean
}

const CONNECT_MS = 5_000
/** For a request with its retries and its body: 50 MB at 2 Mbit a second. */
const REQUEST_MS = 200_000
const SILENT_MS = 30_000
/** Other servers than Amazon's mostly ignore the region, but a signature needs one. */
const USUAL_REGION = 'us-east-1'
const PRECONDITION_FAILED = 412
const RANGE_NOT_SATISFIABLE = 416

const statusOf = (error: unknown): number | undefined =>
  error instanceof S3ServiceException ? error.$metadata.httpStatusCode : undefined

export class S3Store implements ObjectStore {
  readonly location: string
  readonly #client: S3Client
  readonly #options: S3Options

  constructor(options: S3Options) {
    const { bucket, prefix } = options
    const { AWS_REGION, AWS_DEFAULT_REGION, AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL } = process.env
    const endpoint = options.endpoint || AWS_ENDPOINT_URL_S3 || AWS_ENDPOINT_URL
    const region = options.region || AWS_REGION || AWS_DEFAULT_REGION || (endpoint && USUAL_REGION)
    this.location = `s3://${bucket}/${prefix}`.slice(0, -1)
    this.#options = options
    // The SDK has agents of its own, which would ignore this switch of Node.js.
    const { NODE_USE_ENV_PROXY } = process.env
    const agent = NODE_USE_ENV_PROXY === '1' && { proxyEnv: process.env }
    this.#client = new S3Client({
      ...(endpoint && { endpoint, forcePathStyle: true }),
      ...(region && { region }),
      followRegionRedirects: !endpoint,
      // R2 and others refuse the checksums that the SDK adds by default. Every object has hashes of its own.
      requestChecksumCalculation: 'WHEN_REQUIRED',
      responseChecksumValidation: 'WHEN_REQUIRED',
      requestHandler: {
        connectionTimeout: CONNECT_MS,
        socketTimeout: SILENT_MS,
        ...(agent && { httpAgent: agent, httpsAgent: agent }),
      },
    })
  }

  create(name: string, bytes: Uint8Array): Promise<'created' | 'exists'> {
    const condition = this.#options.isConditional && { IfNoneMatch: '*' }
    const command = new PutObjectCommand({ ...this.#object(name), Body: bytes, ...condition })
    return this.#try('write', name, async abortSignal => {
      try {
        await this.#client.send(command, { abortSignal })
        return 'created'
      } catch (error) {
        if (statusOf(error) === PRECONDITION_FAILED) return 'exists'
        throw error
      }
    })
  }

  read(name: string, range?: ByteRange): Promise<Buffer | null> {
    // HTTP has no empty range, and a server answers a wrong one with the whole object.
    const last = range && range.offset + Math.max(range.length, 1) - 1
    const part = range && { Range: `bytes=${range.offset}-${last}` }
    const command = new GetObjectCommand({ ...this.#object(name), ...part })
    return this.#try('read', name, async abortSignal => {
      try {
        const { Body } = await this.#client.send(command, { abortSignal })
        const bytes = (await Body?.transformToByteArray()) ?? new Uint8Array(0)
        return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).subarray(0, range?.length)
      } catch (error) {
        if ((error as Error).name === 'NoSuchKey') return null
        if (statusOf(error) === RANGE_NOT_SATISFIABLE) return Buffer.alloc(0)
        throw error
      }
    })
  }

  list(folder: string, after = ''): Promise<string[]> {
    const { Bucket, Key: Prefix } = this.#object(folder)
    const input = { Bucket, Prefix, Delimiter: '/', ...(after && { StartAfter: Prefix + after }) }
    return this.#try('list', folder, async abortSignal => {
      const names: string[] = []
      const pages = paginateListObjectsV2({ client: this.#client }, input, { abortSignal })
      for await (const { Contents = [], CommonPrefixes = [] } of pages) {
        for (const { Key = '' } of Contents) names.push(Key.slice(Prefix.length))
        for (const each of CommonPrefixes) names.push((each.Prefix ?? '').slice(Prefix.length))
      }
      return names.filter(name => name > after).sort()
    })
  }

  remove(name: string): Promise<void> {
    return this.#try('remove', name, async abortSignal => {
      await this.#client.send(new DeleteObjectCommand(this.#object(name)), { abortSignal })
    })
  }

  #object(name: string): { Bucket: string; Key: string } {
    return { Bucket: this.#options.bucket, Key: this.#options.prefix + name }
  }

  async #try<T>(verb: string, name: string, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    try {
      return await work(AbortSignal.timeout(REQUEST_MS))
    } catch (error) {
      throw new StoreError(`cannot ${verb} ${this.location}/${name}: ${reasonOf(error)}`, error)
    }
  }
}

function reasonOf(error: unknown): string {
  const { name, message, code } = error as NodeJS.ErrnoException
  if (name === 'CredentialsProviderError')
    return 'there are no credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, a profile or a role'
  if (message === 'Region is missing') return 'the region is unknown: give --s3-region'
  // A failed connection to several addresses has only a code.
  const [line = ''] = (message || String(code)).split('\n')
  return error instanceof S3ServiceException ? `${name}: ${line}` : line
}
