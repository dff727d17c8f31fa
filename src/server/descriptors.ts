// Open files that connections may take: a process has so many, and needs some of them to live.
//
// Clients are refused while there is room left for the log, snapshots, other nodes and health:
// a node that cannot open a segment of its log ends.

/** Of the process' own: log, snapshots, standard streams. */
const OWN_SHARE = 8
const OWN_MIN = 48
const OWN_MAX = 1024
/** Of other nodes, two connections a node in each direction, and of other clients at their port. */
const PEERS_SHARE = 16
const PEERS_MIN = 16
const PEERS_MAX = 512
/** Of the HTTP port: event streams, and a good many others beside them. */
const HTTP_SHARE = 8
const HTTP_MIN = 16
const HTTP_MAX = 1256

export class Descriptors {
  /** Connections of RESP and gRPC clients together. */
  readonly clientsMax: number
  readonly peersMax: number
  readonly httpMax: number
  #clients = 0

  /**
   * @param openFilesMax what the process may have open: `ulimit -n`
   * @param clientsMax for which there is memory
   */
  constructor(openFilesMax: number, clientsMax = Number.POSITIVE_INFINITY) {
    const part = (share: number, least: number, most: number): number =>
      Math.min(Math.max(Math.floor(openFilesMax / share), least), most)
    this.peersMax = part(PEERS_SHARE, PEERS_MIN, PEERS_MAX)
    this.httpMax = part(HTTP_SHARE, HTTP_MIN, HTTP_MAX)
    const own = part(OWN_SHARE, OWN_MIN, OWN_MAX)
    const left = openFilesMax - own - this.peersMax - this.httpMax
    this.clientsMax = Math.max(1, Math.min(left, clientsMax))
  }

  /** A client connects. @returns false: there is no room for it */
  take(): boolean {
    if (this.#clients >= this.clientsMax) return false
    this.#clients += 1
    return true
  }

  /** A client that had room is gone. */
  release(): void {
    this.#clients -= 1
  }
}
