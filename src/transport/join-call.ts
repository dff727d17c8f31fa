// Both ends of the call by which a new node asks a member to let it join: one request and one answer.
//
// It uses the port for peers, so the new node has proved the secret or its certificate before it shows its token.

import type { Socket } from 'node:net'
import { type Address, isDialable, type JoinAnswer, type JoinRequest } from '../base/roster.ts'
import { type JoinRequest as JoinMessage, JoinResponse } from '../gen/slotcast/peer/v1/peer.ts'
import { reasonOf } from '../tls/certificate.ts'
import { HELLO_MS, type PeerCaller } from './caller.ts'
import { InboundStream } from './inbound-stream.ts'
import { ANY_NODE, objectionTo, type PeerAuth } from './lock.ts'

/** Decides on a request. @param from `host:port` of the caller, for the audit log */
export type Admit = (request: JoinRequest, from: string, done: (answer: JoinAnswer) => void) => void

/** Ends the reason if something listens at the address, but gives no answer. */
export const PORT_ADVICE =
  'Is that the port for peers, and does this node have the secret or a certificate of the cluster?'

/** Asks the member at `address`. `done` is called once, within HELLO_MS. */
export function askToJoin(
  lock: PeerAuth | null,
  address: Address,
  join: JoinRequest,
  done: (answer: JoinAnswer) => void,
): void {
  let answer: JoinAnswer | null = null
  let isConnected = false
  const timer = setTimeout(() => inlet.close(new Error('no answer')), HELLO_MS)
  const peer = { name: ANY_NODE, host: address.host }
  const inlet: InboundStream = new InboundStream(
    { address, peer, lock, request: () => ({ method: 'join', message: join }) },
    {
      connected: () => {
        isConnected = true
      },
      message: bytes => {
        answer = answerIn(bytes)
        inlet.close()
      },
      ended: error => {
        clearTimeout(timer)
        const reason = isConnected ? `${reasonOf(error)}. ${PORT_ADVICE}` : reasonOf(error)
        done(answer ?? { kind: 'later', reason })
      },
    },
  )
  // The roster of a large cluster is longer than a hello.
  inlet.accept()
}

function answerIn(bytes: Buffer): JoinAnswer | null {
  try {
    return JSON.parse(JoinResponse.decode(bytes).answer)
  } catch {
    return null
  }
}

/** Answers `message`, which came on `socket`. @param respond gets the response, or what is wrong with `message` */
export function answerJoin(
  lock: PeerAuth | null,
  admit: Admit,
  message: JoinMessage,
  socket: Socket,
  caller: PeerCaller,
  respond: (response: JoinResponse | string) => void,
): void {
  const { resp, grpc, peer, admin, node } = message
  if (!isDialable(resp) || !isDialable(grpc) || !isDialable(peer) || !isDialable(admin)) {
    caller.fault = 'it asks to join without valid addresses'
    respond(caller.fault)
    return
  }
  const done = (answer: JoinAnswer): void => {
    caller.fault = answer.kind === 'admitted' ? null : `it cannot join: ${answer.reason}`
    respond({ answer: JSON.stringify(answer) })
  }
  const objection = objectionTo(lock, socket, { name: `n${node}`, host: peer.host })
  if (objection === null) admit({ ...message, resp, grpc, peer, admin }, caller.address, done)
  else {
    const advice = 'A certificate must name node.id, or no node and the host of node.peer.advertise'
    done({ kind: 'refused', reason: `${objection}. ${advice}` })
  }
}
