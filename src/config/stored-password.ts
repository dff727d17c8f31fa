// Compares the configured password with the one that the cluster has stored, which is the one that counts.

import { type SecretText, secretInText } from './secret-text.ts'

const CURE =
  "Change the setting, or log in as before and run: slotcast ctl exec -- ACL SETUSER default resetpass '>PASSWORD'"

/**
 * @param isStored whether the user `default` has this password. Null: it needs none
 * @returns a warning, or null if they agree
 */
export function passwordWarning(
  { text, literal, dropped }: SecretText,
  isStored: ((password: string) => boolean) | null,
): string | null {
  const differs = 'the configured password differs from the stored password of the user `default`'
  if (isStored === null)
    return `${differs}: none is stored, and the setting only counts at the first start of a cluster. ${CURE}`
  if (isStored(text)) return null
  if (literal.includes('${') && isStored(literal))
    return `${differs}, which is the setting as it is written, with \${...} not replaced. That may be easy to guess. ${CURE}`
  // The file may have been fixed since the first start.
  const misreadings = [`\ufeff${text}`, `${text}\r`, `${text} `, `${text}\n`].map(secretInText)
  const extra = [{ literal, dropped }, ...misreadings].find(each => isStored(each.literal))?.dropped
  return extra
    ? `${differs}, which was read with ${extra} and stays valid. ${CURE}`
    : `${differs}, which stays valid: the setting only counts at the first start of a cluster. ${CURE}`
}
