// The flags that name a running Redis, and say how to log in.

import { textOfFlag } from '../../config/command-line.ts'
import { secretInText } from '../../config/secret-text.ts'
import { Source } from '../../migrate/source/source.ts'
import { parseSourceUrl } from '../../migrate/source/url.ts'
import { readPasswordFile } from '../access-flags.ts'
import { refuse } from '../ctl/output/output.ts'
import { tlsOf } from '../tls-flags.ts'

export type SourceFlags = {
  readonly from: string
  readonly fromUser?: string
  readonly fromPasswordFile?: string
  readonly fromCacert?: string
  readonly fromCert?: string
  readonly fromKey?: string
  readonly fromServerName?: readonly string[]
}

/** @throws OperationalError CONFIG */
export function sourceOf(flags: SourceFlags): Source {
  const url = parseSourceUrl(textOfFlag('--from', flags.from))
  const { fromUser, fromPasswordFile, fromCacert: cacert, fromCert: cert, fromKey: key } = flags
  if ((cert === undefined) !== (key === undefined))
    refuse('--from-cert and --from-key need each other')
  const files = { ...(cacert && { cacert }), ...(cert && { cert }), ...(key && { key }) }
  const names = (flags.fromServerName ?? []).map(name => textOfFlag('--from-server-name', name))
  const tls = tlsOf({ tls: url.isSecure || names.length > 0, ...files }, '--from-')
  const username = fromUser === undefined ? url.user : textOfFlag('--from-user', fromUser)
  const { text: password } =
    fromPasswordFile === undefined
      ? secretInText(process.env['SLOTCAST_FROM_PASSWORD'] ?? '')
      : readPasswordFile('--from-password-file', fromPasswordFile)
  if (password === '' && fromPasswordFile !== undefined)
    refuse(`--from-password-file: ${fromPasswordFile} is empty`)
  if (password === '' && username !== null && username !== 'default')
    refuse(`the user ${username} needs a password: SLOTCAST_FROM_PASSWORD or --from-password-file`)
  return new Source(url, {
    ...(tls && { tls: { ...tls, names } }),
    ...(username && { username }),
    ...(password && { password }),
  })
}
