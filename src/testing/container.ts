// `slotcast/testcontainers`: one standalone node in a container, for the `testcontainers` package.

import {
  AbstractStartedContainer,
  GenericContainer,
  getContainerRuntimeClient,
  type InspectResult,
  type StartedTestContainer,
  Wait,
} from 'testcontainers'

const RESP_PORT = 7001
const GRPC_PORT = 7101
const HTTP_PORT = 7301
/** A node tells clients its addresses, and the engine chooses their ports only when the container runs. */
const ADDRESSES = '/tmp/addresses.yaml'
const START = `until [ -s ${ADDRESSES} ]; do sleep 0.05; done; exec slotcast node --config ${ADDRESSES}`

export class SlotcastContainer extends GenericContainer {
  #password: string | undefined
  #id = ''

  /** @param image as `docker compose build` makes it, unless it is given */
  constructor(image = 'slotcast:local') {
    super(image)
    this.withExposedPorts(RESP_PORT, GRPC_PORT, HTTP_PORT)
      .withEntrypoint(['sh', '-c'])
      .withCommand([START])
      .withEnvironment({
        SLOTCAST_CLUSTER_ENABLED: 'false',
        SLOTCAST_NODE_ID: 'n1',
        SLOTCAST_NODE_DATA_DIR: '/var/lib/slotcast',
        SLOTCAST_NODE_RESP_LISTEN: `0.0.0.0:${RESP_PORT}`,
        SLOTCAST_NODE_GRPC_LISTEN: `0.0.0.0:${GRPC_PORT}`,
        SLOTCAST_NODE_ADMIN_LISTEN: `0.0.0.0:${HTTP_PORT}`,
        SLOTCAST_NODE_SECURITY_OPEN: 'true',
      })
      .withWaitStrategy(Wait.forHttp('/readyz', HTTP_PORT))
  }

  /** Sets the password of the user `default`. Without one, anybody who can reach the ports is served. */
  withPassword(password: string): this {
    this.#password = password
    return this.withEnvironment({
      SLOTCAST_NODE_SECURITY_OPEN: 'false',
      SLOTCAST_NODE_SECURITY_PASSWORD: password,
      SLOTCAST_PASSWORD: password,
    })
  }

  override async start(): Promise<StartedSlotcastContainer> {
    return new StartedSlotcastContainer(await super.start(), this.#password)
  }

  protected override async containerCreated(id: string): Promise<void> {
    this.#id = id
  }

  protected override async containerStarting(
    { ports }: InspectResult,
    isReused: boolean,
  ): Promise<void> {
    if (isReused) return
    const { container, info } = await getContainerRuntimeClient()
    const addressOf = (port: number): { advertise: string } => {
      // Older versions of the package leave out the protocol.
      const [binding] = ports[`${port}/tcp`] ?? ports[port] ?? []
      return { advertise: `${info.containerRuntime.host}:${binding?.hostPort}` }
    }
    const node = {
      resp: addressOf(RESP_PORT),
      grpc: addressOf(GRPC_PORT),
      admin: addressOf(HTTP_PORT),
    }
    const write = `printf %s "$0" >${ADDRESSES}.new && mv ${ADDRESSES}.new ${ADDRESSES}`
    const command = ['sh', '-c', write, JSON.stringify({ node })]
    const { exitCode, output } = await container.exec(container.getById(this.#id), command)
    if (exitCode !== 0) throw new Error(`cannot give the node its addresses: ${output}`)
  }
}

export class StartedSlotcastContainer extends AbstractStartedContainer {
  readonly #password: string | undefined

  constructor(container: StartedTestContainer, password: string | undefined) {
    super(container)
    this.#password = password
  }

  /** `redis://…`, with the password. */
  getRedisUrl(): string {
    const password = this.#password
    const login = password === undefined ? '' : `default:${encodeURIComponent(password)}@`
    return `redis://${login}${this.#addressOf(RESP_PORT)}`
  }

  /** `host:port`, for `connect({ seeds })`. */
  getGrpcAddress(): string {
    return this.#addressOf(GRPC_PORT)
  }

  /** The console, the JSON API and the metrics, without a slash at the end. */
  getHttpUrl(): string {
    return `http://${this.#addressOf(HTTP_PORT)}`
  }

  #addressOf(port: number): string {
    return `${this.getHost()}:${this.getMappedPort(port)}`
  }
}
