// `math.random` and `math.randomseed` with the generator of Redis, which is `lrand48` of POSIX.

import { COST } from '../limits.ts'
import type { CurrentRun } from '../run.ts'
import type { Library } from '../stack.ts'

const MULTIPLIER = 0x5_deec_e66dn
const INCREMENT = 0xbn
const DRAW_MAX = 2 ** 31 - 1

function seeded(seed: number): bigint {
  return (BigInt(seed >>> 0) << 16n) | 0x330en
}

export function randomLibrary(current: CurrentRun): Library {
  return {
    randomseed: lua => {
      lua.vm.charge(4 * COST.value)
      current().random = seeded(lua.checkInt(1))
      return 0
    },
    random: lua => {
      lua.vm.charge(4 * COST.value)
      const run = current()
      run.random = BigInt.asUintN(
        48,
        (run.random ?? seeded(run.host.seed())) * MULTIPLIER + INCREMENT,
      )
      const fraction = (Number(run.random >> 17n) % DRAW_MAX) / DRAW_MAX
      const count = lua.top
      if (count > 2) lua.raise('wrong number of arguments')
      if (count === 0) lua.pushNumber(fraction)
      else {
        const low = count === 2 ? lua.checkInt(1) : 1
        const high = lua.checkInt(count)
        if (low > high) lua.raiseArgument(count, 'interval is empty')
        lua.pushNumber(Math.floor(fraction * ((high - low + 1) | 0)) + low)
      }
      return 1
    },
  }
}
