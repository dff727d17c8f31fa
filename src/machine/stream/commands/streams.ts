// The commands on a stream itself. Those on its groups have a list of their own.

import type { CommandSpec } from '../../command.ts'
import { xjob } from '../jobs/commands/xjob.ts'
import { xadd } from './xadd.ts'
import { xaddmany } from './xaddmany.ts'
import { xcfgset, xidmprecord } from './xcfgset.ts'
import { xdel } from './xdel.ts'
import { xdelex } from './xdelex.ts'
import { xlen } from './xlen.ts'
import { xrange, xrevrange } from './xrange.ts'
import { xread } from './xread.ts'
import { xsetid } from './xsetid.ts'
import { xtrim } from './xtrim.ts'

export const streamCommands: readonly CommandSpec[] = [
  xadd,
  xaddmany,
  xcfgset,
  xdel,
  xdelex,
  xidmprecord,
  xjob,
  xlen,
  xrange,
  xread,
  xrevrange,
  xsetid,
  xtrim,
]
