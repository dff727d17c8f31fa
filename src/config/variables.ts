// Which SLOTCAST_ variables exist, and what to say about the others.

import { nearest } from '../base/nearest.ts'
import { environmentName, OPTION_KEYS } from './table.ts'
import { type Environment, quoted } from './written.ts'

/** The variables of `ctl`, `migrate`, `join` and `bench`. */
const OF_COMMANDS = 'ADDRESS CONTEXT USER PASSWORD PASSWORD_FILE CACERT CERT KEY FROM_PASSWORD'
/** The variables of the compose files, the image, the examples and the tests. Nodes inherit and ignore them. */
const OF_TOOLS = new RegExp(
  `^SLOTCAST_(?:${`
  ALLOW_ORIGINS HEALTH_PORT HOST MEMORY POD PUBLISH
  (?:CHAOS|COMPOSE|CONTRACT|FUZZ|POP|REDIS|TEST)_\\w+ \\w+_(?:LOGS|ROUNDS|RUNS|SCRIPTS|SEEDS)
  ANY_SECONDS COMMAND CONFORMANCE COPIES DRAINS DUMPS EARLIER_BUILD EXTREMES FORGERY_STRIDE GROWTH GRPC PYTHON
  REPLAYS SCRIPTS SEED SHRINK`
    .trim()
    .replace(/\s+/g, '|')})$`,
)
/** What Kubernetes sets for each service whose name begins with `slotcast`. */
const SERVICE_LINK = /_SERVICE_(?:HOST|PORT(?:_\w+)?)$|_PORT_\d+_(?:TCP|UDP|SCTP)(?:_\w+)?$/

export type UnknownVariable = {
  readonly message: string
  /** The variable is named like an option of a node. */
  readonly isOption: boolean
}

/** @param referred the variables that settings refer to as `${NAME}` */
export function unknownVariables(
  environment: Environment,
  referred: readonly string[],
): readonly UnknownVariable[] {
  const known = [
    ...OPTION_KEYS.map(environmentName),
    ...OF_COMMANDS.split(' ').map(name => `SLOTCAST_${name}`),
  ]
  return Object.entries(environment).flatMap(([name, value]) => {
    // The first name of an env file may begin with its byte order mark.
    if (value === undefined || !/^\s*SLOTCAST_/i.test(name)) return []
    if (known.includes(name) || referred.includes(name) || OF_TOOLS.test(name)) return []
    if (SERVICE_LINK.test(name) || (name.endsWith('_PORT') && /^(tcp|udp|sctp):\/\//.test(value)))
      return []
    const shown = /^\w+$/.test(name) ? name : quoted(name)
    const message = `${shown} is unknown, did you mean ${nearest(name.trim().toUpperCase(), known)}?`
    return { message, isOption: /^SLOTCAST_(?:NODE|CLUSTER)_/.test(name) }
  })
}

/** The warning about a variable that refuses no start. */
export function ignoring({ message }: UnknownVariable): string {
  return `the variable ${message} It is ignored`
}
