// A process before its node has joined: it asks the members of `node.join`, or waits for CLUSTER MEET.

import type { OperationalError } from '../base/errors.ts'
import { type Address, EXIT_REMOVED, type JoinAnswer } from '../base/roster.ts'
import type { NodeReport } from '../cli/dev/readiness.ts'
import { probePort } from '../client/routes/port-probe.ts'
import { formatAddress, type NodeConfig } from '../config/config.ts'
import { MeetServer } from '../server/resp/meet-server.ts'
import { NodeDisk } from '../storage/node-disk.ts'
import { EXIT_OPERATIONAL, exitWith } from '../system/exit.ts'
import type { SystemLog } from '../system/log.ts'
import { systemClock, systemProcesses, systemRandom } from '../system/ports.ts'
import { sha256 } from '../system/sha256.ts'
import { askToJoin, PORT_ADVICE } from '../transport/join-call.ts'
import { identify } from './identity.ts'
import { type JoinPorts, joinCluster } from './join.ts'
import type { NodeTls } from './tls.ts'

/** Starts the node. @param ready is called when it serves */
type Start = (config: NodeConfig, ready: () => void) => void

const ENDINGS = ['SIGTERM', 'SIGINT', 'SIGHUP', 'disconnect']
/** Attempts for one CLUSTER MEET. */
const MEET_ATTEMPTS = 6
const PROBE_MS = 500

/** Calls `start` once the data directory belongs to a cluster or is to found one. A refusal ends the process. */
export function onceJoined(config: NodeConfig, log: SystemLog, tls: NodeTls, start: Start): void {
  const disk = new NodeDisk()
  const ports: JoinPorts = {
    clock: systemClock,
    random: systemRandom,
    disk,
    logger: log.logger,
    processes: systemProcesses,
    ask: (address, request, done) =>
      askToJoin(tls.peers, address, request, answer => void explained(address, answer).then(done)),
    failed: waitsFor => {
      if (process.connected) process.send?.({ waitsFor } satisfies NodeReport)
      return true
    },
  }
  const fail = ({ code, message }: OperationalError): never =>
    exitWith(log, code === 'REMOVED' ? EXIT_REMOVED : EXIT_OPERATIONAL, message)
  // The timers of the clock do not keep the process alive, and process 1 ignores signals that have no handler.
  // This one does only once the wait has begun: a start that throws must end the process.
  const alive = setInterval(() => {}, 2 ** 30).unref()
  const leave = (): never => process.exit(0)
  for (const event of ENDINGS) process.on(event, leave)
  const joined = (ready: () => void): void => {
    const own = identify(disk, config).config
    log.rename(own.node.name)
    start(own, ready)
    clearInterval(alive)
    for (const event of ENDINGS) process.off(event, leave)
  }
  const { join, resp, peer, security } = config.node
  if (join?.addresses.length !== 0 || identify(disk, config).roster.clusterId !== '') {
    joinCluster(ports, config, error => (error === null ? joined(() => {}) : fail(error)))
    alive.ref()
    return
  }
  const { password, passwordText, open } = security
  // Scripts may send the password as it stands in its file. A reference to a variable could be guessed.
  const literal =
    passwordText?.dropped && !passwordText.literal.includes('${') ? [passwordText.literal] : []
  const door = new MeetServer({
    ...resp,
    peerPort: peer.advertise.port,
    tls: tls.clients,
    isPassword:
      password === null
        ? null
        : given =>
            [password, ...literal].some(
              own => sha256(Buffer.from(given)) === sha256(Buffer.from(own)),
            ),
    isOpen: open,
    meet: (address, done) => {
      let attempts = 0
      const failed = (): boolean => ++attempts < MEET_ATTEMPTS
      const node = { ...config.node, join: { ...join, addresses: [address] } }
      joinCluster({ ...ports, failed }, { ...config, node }, error => {
        if (error !== null) return done(error.message)
        door.close()
        joined(() => done(null))
      })
    },
  })
  door.listen(fail)
  alive.ref()
  log.logger.info({}, 'waiting for CLUSTER MEET')
}

/** Gives a better reason if `address` is a port for clients. */
async function explained(address: Address, answer: JoinAnswer): Promise<JoinAnswer> {
  if (answer.kind !== 'later' || !answer.reason.endsWith(PORT_ADVICE)) return answer
  const { text } = await probePort(formatAddress(address), PROBE_MS)
  const found = /^this port speaks (gRPC|RESP|HTTP)/.exec(text)?.[0]
  if (found === undefined) return answer
  const advice = 'node.join needs addresses for peers: `slotcast ctl token --json` lists them'
  return { kind: 'later', reason: `${found}, but ${advice}` }
}
