// Server reflection: lets tools list, describe and call the services without .proto files.

import { createRequire } from 'node:module'
import type { Server, ServiceDefinition } from '@grpc/grpc-js'
import type * as Library from '@grpc/reflection'
import type { Handler, ServerCall } from './call.ts'
import type { ServedMethod } from './clients.ts'
import { brief } from './field-limit.ts'

type Package = ConstructorParameters<typeof Library.ReflectionService>[0]

/** Serialized FileDescriptorProtos in base64, by file name. */
type Descriptors = Readonly<Record<string, string>>

type AnyCall = ServerCall<unknown, unknown>

const VERSIONS = ['v1', 'v1alpha']
const METHOD = 'ServerReflectionInfo'

/** The library's method and its handler for each path. It parses all descriptors, comments included. */
function makeMethods(descriptors: Descriptors): Map<string, ServedMethod> {
  const { ReflectionService }: typeof Library = createRequire(import.meta.url)('@grpc/reflection')
  const files = Object.values(descriptors).map(text => Buffer.from(text, 'base64'))
  // The library only needs the files that the types of a package carry.
  const served = { format: '', type: {}, fileDescriptorProtos: files }
  const methods = new Map()
  new ReflectionService({ served } as unknown as Package).addToServer({
    addService(definition: ServiceDefinition, handlers: Record<string, Handler<unknown, unknown>>) {
      const method = definition[METHOD]
      methods.set(method?.path, { method, handle: handlers[METHOD], isOpen: false })
    },
  } as unknown as Server)
  return methods
}

/**
 * Serves reflection in its versions v1 and v1alpha.
 *
 * @param serve adds a service and its handlers to a port
 * @param watch gets each call, to end it if its client loses access
 */
export function addReflection(
  descriptors: Descriptors,
  serve: (service: ServiceDefinition, handlers: Record<string, Handler<never, never>>) => void,
  watch?: (call: AnyCall) => void,
): void {
  let methods: Map<string, ServedMethod> | null = null
  // Loaded and made at the first request, since most nodes never get one.
  const at = (path: string) => {
    methods ??= makeMethods(descriptors)
    const found = methods.get(path)
    if (found === undefined) throw new Error(`the reflection library does not serve ${path}`)
    return found
  }
  for (const version of VERSIONS) {
    const path = `/grpc.reflection.${version}.ServerReflection/${METHOD}`
    const definition = {
      path,
      requestDeserialize: (bytes: Buffer) => at(path).method.requestDeserialize(bytes),
      responseSerialize: (answer: unknown) => at(path).method.responseSerialize(answer),
    }
    serve(brief({ [METHOD]: definition }), {
      [METHOD](call: AnyCall) {
        at(path).handle(call)
        watch?.(call)
        // Each request was answered at once, whether there is room for the answer or not.
        call.on('data', () => (call.isFull ? call.pause() : call.resume()))
        call.on('drain', () => call.resume())
      },
    })
  }
}
