// Objects in a bucket of S3, or of a server that speaks its protocol. The SDK finds the credentials.

import { hash } from 'node:crypto'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import {
  DeleteObjectCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  S3Client,
} from '@aws-sdk/client-s3'
import { asStoreError, type ByteRange, type ObjectStore, StoreError } from './object-store.ts'
import { ShortBody, statusOf } from './s3-errors.ts'
import { type Request, type RetryPorts, S3Retries } from './s3-retries.ts'

export type S3Options = RetryPorts & {
  readonly bucket: string
  /** Empty, or ending with `/`. */
  readonly prefix: string
  readonly endpoint?: string | undefined
  readonly region?: string | undefined
  /** False for a server that refuses `If-None-Match`. Then `create` replaces an object. */
  readonly isConditional: boolean
  /** If the server turns out to refuse it, `create` does without. */
  readonly mayReplace?: boolean
  /** After so long without a byte, a request has failed. */
  readonly silentMs?: number
}

const CONNECT_MS = 5_000
const SILENT_MS = 30_000
/** Other servers than Amazon's mostly ignore the region, but a signature needs one. */
const USUAL_REGION = 'us-east-1'
const PRECONDITION_FAILED = 412
const RANGE_NOT_SATISFIABLE = 416
const NOT_IMPLEMENTED = 501

export class S3Store implements ObjectStore {
  readonly location: string
  readonly #client: S3Client
  readonly #options: S3Options
  readonly #retries: S3Retries

  constructor(options: S3Options) {
    const { bucket, prefix } = options
    const { AWS_REGION, AWS_DEFAULT_REGION, AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL } = process.env
    const endpoint = options.endpoint || AWS_ENDPOINT_URL_S3 || AWS_ENDPOINT_URL
    const region = options.region || AWS_REGION || AWS_DEFAULT_REGION || (endpoint && USUAL_REGION)
    this.location = `s3://${bucket}/${prefix}`.slice(0, -1)
    this.#options = options
    // The SDK has agents of its own, which would ignore this switch of Node.js.
    const { NODE_USE_ENV_PROXY, https_proxy, HTTPS_PROXY } = process.env
    const agent = NODE_USE_ENV_PROXY === '1' && { proxyEnv: process.env }
    const ignoresProxy = !agent && (https_proxy || HTTPS_PROXY)
    const advice = ignoresProxy ? ' (to use https_proxy, set NODE_USE_ENV_PROXY=1)' : ''
    this.#retries = new S3Retries(options, advice)
    this.#client = new S3Client({
      maxAttempts: 1,
      // With this header, which large objects get, the SDK takes a new agent that knows no proxy.
      ...(agent && { expectContinueHeader: false }),
      ...(endpoint && { endpoint, forcePathStyle: true }),
      ...(region && { region }),
      followRegionRedirects: !endpoint,
      // R2 and others refuse the checksums that the SDK adds by default. Every object has hashes of its own.
      requestChecksumCalculation: 'WHEN_REQUIRED',
      responseChecksumValidation: 'WHEN_REQUIRED',
      requestHandler: {
        connectionTimeout: CONNECT_MS,
        socketTimeout: options.silentMs ?? SILENT_MS,
        ...(agent && { httpAgent: agent, httpsAgent: agent }),
      },
    })
    this.#client.middlewareStack.add(
      (next, { commandName }) =>
        async args => {
          const result = await next(args)
          const response = result.response as { statusCode: number; body: Readable }
          const isError = response.statusCode >= 300
          if (isError || commandName === 'ListObjectsV2Command')
            response.body = await wholeXml(response.body, isError)
          return result
        },
      { step: 'deserialize', priority: 'low' },
    )
  }

  async create(name: string, bytes: Uint8Array): Promise<'created' | 'exists'> {
    const { isConditional, mayReplace } = this.#options
    try {
      return await this.#put(name, bytes, isConditional)
    } catch (error) {
      const { message, cause } = asStoreError(error)
      if (!isConditional || statusOf(cause) !== NOT_IMPLEMENTED) throw error
      if (mayReplace) return this.#put(name, bytes, false)
      const advice =
        'The server refuses If-None-Match, which keeps two agents from damaging the backup. If only one ever runs, add --single-agent'
      throw new StoreError(`${message.replace(/\.$/, '')}. ${advice}`, cause, 'CONFIG')
    }
  }

  async #put(
    name: string,
    bytes: Uint8Array,
    isConditional: boolean,
  ): Promise<'created' | 'exists'> {
    const input = {
      ...this.#object(name),
      Body: bytes,
      // A bucket with Object Lock demands it.
      ContentMD5: hash('md5', bytes, 'base64'),
      ...(isConditional && { IfNoneMatch: '*' }),
    }
    const outcome = await this.#try('write', name, async (abortSignal, attempt) => {
      try {
        await this.#client.send(new PutObjectCommand(input), { abortSignal })
        return 'created'
      } catch (error) {
        if (statusOf(error) !== PRECONDITION_FAILED) throw error
        return attempt === 1 ? 'exists' : 'in doubt'
      }
    })
    if (outcome !== 'in doubt') return outcome
    // An earlier attempt may have written it, and lost only the answer.
    return (await this.read(name))?.equals(bytes) ? 'created' : 'exists'
  }

  read(name: string, range?: ByteRange): Promise<Buffer | null> {
    // HTTP has no empty range, and a server answers a wrong one with the whole object.
    const last = range ? range.offset + Math.max(range.length, 1) - 1 : ''
    // The answer to a range tells its length, also through a proxy that drops or rewrites Content-Length.
    const input = { ...this.#object(name), Range: `bytes=${range?.offset ?? 0}-${last}` }
    return this.#try('read', name, async abortSignal => {
      try {
        const { Body, ContentRange = '' } = await this.#client.send(new GetObjectCommand(input), {
          abortSignal,
        })
        const bytes = (await Body?.transformToByteArray()) ?? new Uint8Array(0)
        const [, from, to] = /^bytes (\d+)-(\d+)\/(?!0)/.exec(ContentRange) ?? []
        if (bytes.length <= Number(to) - Number(from)) throw new ShortBody()
        return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).subarray(0, range?.length)
      } catch (error) {
        if ((error as Error).name === 'NoSuchKey') return null
        if (statusOf(error) === RANGE_NOT_SATISFIABLE) return Buffer.alloc(0)
        throw error
      }
    })
  }

  async list(folder: string, after = ''): Promise<string[]> {
    const { Bucket, Key: Prefix } = this.#object(folder)
    const input = { Bucket, Prefix, Delimiter: '/', ...(after && { StartAfter: Prefix + after }) }
    const names: string[] = []
    let ContinuationToken: string | undefined
    // Each page is retried alone: a long list would never get through a store that fails now and then.
    do {
      const page = await this.#try('list', folder, abortSignal =>
        this.#client.send(new ListObjectsV2Command({ ...input, ContinuationToken }), {
          abortSignal,
        }),
      )
      for (const { Key = '' } of page.Contents ?? []) names.push(Key.slice(Prefix.length))
      for (const each of page.CommonPrefixes ?? [])
        names.push((each.Prefix ?? '').slice(Prefix.length))
      ContinuationToken = page.NextContinuationToken
    } while (ContinuationToken)
    return names.filter(name => name > after).sort()
  }

  remove(name: string): Promise<void> {
    return this.#try('remove', name, async abortSignal => {
      try {
        await this.#client.send(new DeleteObjectCommand(this.#object(name)), { abortSignal })
      } catch (error) {
        // Some servers say so to a repeated request.
        if ((error as Error).name !== 'NoSuchKey') throw error
      }
    })
  }

  #object(name: string): { Bucket: string; Key: string } {
    return { Bucket: this.#options.bucket, Key: this.#options.prefix + name }
  }

  #try<T>(verb: string, name: string, request: Request<T>): Promise<T> {
    return this.#retries.run(`${verb} ${this.location}/${name}`, request)
  }
}

/** A list that was cut would hide the newest points, and the SDK takes an empty body for an empty list. */
async function wholeXml(body: Readable, mayBeEmpty: boolean): Promise<Readable> {
  const bytes = await buffer(body)
  const text = bytes.toString().trim()
  const hasBegun = ['<?xml', '<ListBucketResult', '<Error'].some(start =>
    start.startsWith(text.slice(0, start.length)),
  )
  const hasEnded = /<\/(\w*Result|\w*Response|Error|html)>|<ListBucketResult[^>]*\/>/.test(text)
  if (text === '' ? !mayBeEmpty : hasBegun && !hasEnded) throw new ShortBody()
  return Readable.from([bytes])
}
