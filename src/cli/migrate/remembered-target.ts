// Keeps the target of `follow` for the later commands of its work directory. Like a context, it has no password.

import { resolve } from 'node:path'
import type { Command } from 'commander'
import { pathOfFlag } from '../../config/command-line.ts'
import type { Plan } from '../../migrate/follow/plan.ts'
import { CONTEXT_FIELDS, PATH_FIELDS } from '../ctl/contexts.ts'
import { targetOf } from '../ctl/target.ts'

export function targetToRemember(migrate: Command): NonNullable<Plan['target']> {
  const { addresses, accessFlags } = targetOf(migrate)
  const { tls, user } = accessFlags
  const paths = PATH_FIELDS.flatMap(name =>
    accessFlags[name] ? [[name, resolve(pathOfFlag(name, accessFlags[name]))]] : [],
  )
  return { address: addresses.join(), tls, user, ...Object.fromEntries(paths) }
}

/** Fills in the flags, unless a flag or a variable names a target: the login must not go to another address. */
export function recallTarget(migrate: Command, { target = {} }: Plan): void {
  const isGiven = (name: string): boolean =>
    migrate.getOptionValueSource(name) !== 'default' && Boolean(migrate.getOptionValue(name))
  if (isGiven('address') || isGiven('context')) return
  const isOtherUser = isGiven('user') && migrate.getOptionValue('user') !== target['user']
  for (const name of CONTEXT_FIELDS)
    if (name in target && !isGiven(name) && !(name === 'passwordFile' && isOtherUser))
      migrate.setOptionValueWithSource(name, target[name], 'cli')
}
