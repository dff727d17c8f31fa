// Reads a new cron rule. Stored rules do not pass through here, so they keep their meaning.

/** The highest value of each field. */
const FIELD_ENDS = [59, 23, 31, 12, 7]

const NICKNAMES: ReadonlyMap<string, string> = new Map([
  ['@hourly', '0 * * * *'],
  ['@daily', '0 0 * * *'],
  ['@midnight', '0 0 * * *'],
  ['@weekly', '0 0 * * 0'],
  ['@monthly', '0 0 1 * *'],
  ['@yearly', '0 0 1 1 *'],
  ['@annually', '0 0 1 1 *'],
])

/** ICU takes these abbreviations for the last zone of each row, although people also use them for the others. */
const AMBIGUOUS_ZONES: ReadonlyMap<string, readonly string[]> = new Map([
  ['ACT', ['Australia/Sydney', 'America/Rio_Branco', 'Australia/Darwin']],
  ['ART', ['America/Argentina/Buenos_Aires', 'Africa/Cairo']],
  ['AST', ['America/Halifax', 'Asia/Riyadh', 'America/Anchorage']],
  ['BST', ['Europe/London', 'Asia/Dhaka']],
  ['CST', ['Asia/Shanghai', 'America/Havana', 'America/Chicago']],
  ['ECT', ['America/Guayaquil', 'Europe/Paris']],
  ['IST', ['Europe/Dublin', 'Asia/Jerusalem', 'Asia/Kolkata']],
  ['MIT', ['Pacific/Marquesas', 'Pacific/Apia']],
  ['NST', ['America/St_Johns', 'Pacific/Auckland']],
  ['PST', ['Asia/Manila', 'America/Los_Angeles']],
  ['SST', ['Pacific/Pago_Pago', 'Asia/Singapore', 'Pacific/Guadalcanal']],
])

/**
 * Spells out `@daily` and steps such as `0/15`, so that a leader of any release can evaluate the stored rule.
 *
 * @returns `rule` itself if it has neither
 */
export function plainCronOf(rule: string): string {
  const words = rule.trim().split(/\s+/)
  const fields = NICKNAMES.get(words[0]?.toLowerCase() ?? '')
  if (fields !== undefined) return [fields, ...words.slice(1)].join(' ')
  const plain = words.map((word, i) =>
    i < FIELD_ENDS.length ? word.replace(/(?<=^|,)(\w+)\//g, `$1-${FIELD_ENDS[i]}/`) : word,
  )
  return plain.every((word, i) => word === words[i]) ? rule : plain.join(' ')
}

/** @returns the end of a sentence about the rule; null: its zone is not ambiguous */
export function ambiguityOf(rule: string): string | null {
  const zone = rule.trim().split(/\s+/)[FIELD_ENDS.length] ?? ''
  const meant = AMBIGUOUS_ZONES.get(zone.toUpperCase())
  if (meant === undefined) return null
  return `ends with an ambiguous time zone: '${zone}'. Write a full name, such as ${meant.join(' or ')}`
}
