// The rules of `promtool check metrics`, and some more, for machines without promtool.

const SAMPLE = /^([a-zA-Z_:][a-zA-Z0-9_:]*)(?:\{(.*)\})? (\S+)$/s
const LABEL = /^([a-z_][a-z0-9_]*)="((?:[^"\\]|\\["\\n])*)"(?:,|$)/
/** Parts of names that are a type, or a unit other than the base unit. */
const UNITS =
  /_(ms|milliseconds|us|microseconds|ns|nanoseconds|minutes|hours|days|kb|kib|mb|mib|gb|kilobytes|megabytes|percent|bits)(_|$)/
const TYPES = /_(gauge|counter|histogram|summary|metric)(_|$)/
/** Suffixes of the samples of a histogram or summary. */
const PARTS = /_(bucket|sum|count)$/

type Family = { readonly type: string; readonly help: string; samples: number }

/** @returns the errors in a text of the exposition format 0.0.4 */
export function metricsFaults(text: string): string[] {
  const faults: string[] = []
  const families = new Map<string, Family>()
  const samples = new Set<string>()
  let current = ''
  if (!text.endsWith('\n')) faults.push('the last line does not end')
  const lines = text.trimEnd().split('\n')
  for (const [i, line] of lines.entries()) {
    if (line.startsWith('# HELP ')) continue
    const [, name = '', type = ''] = /^# TYPE (\S+) (\S+)$/.exec(line) ?? []
    if (name !== '') {
      const help = lines[i - 1]?.startsWith(`# HELP ${name} `) ? (lines[i - 1] ?? '') : ''
      if (families.has(name)) faults.push(`${name} is there twice`)
      families.set(name, { type, help, samples: 0 })
      faults.push(...nameFaults(name, type, help))
      current = name
      continue
    }
    const [, sample = '', labels = '', value = ''] = SAMPLE.exec(line) ?? []
    const family = families.get(current)
    const isPart = family?.type === 'histogram' || family?.type === 'summary'
    if (sample === '' || (value !== '+Inf' && value !== 'NaN' && Number.isNaN(Number(value)))) {
      faults.push(`no sample: ${line}`)
    } else if (sample !== current && !(isPart && sample.replace(PARTS, '') === current)) {
      faults.push(`${sample} stands under ${current}`)
    }
    const series = `${sample}{${labels}}`
    if (samples.has(series)) faults.push(`${series} is there twice`)
    samples.add(series)
    faults.push(...labelFaults(series, labels, family?.type ?? ''))
  }
  for (const [name, { type }] of families) {
    const base = name.replace(PARTS, '')
    if (base !== name && families.has(base)) faults.push(`${name} collides with ${base}`)
    if (type === 'histogram' && ![...samples].some(each => each.startsWith(`${name}_count{`)))
      faults.push(`${name} has no count`)
  }
  return faults
}

function nameFaults(name: string, type: string, help: string): string[] {
  const faults: string[] = []
  if (help === '') faults.push(`${name} has no help`)
  if (!/^[a-z][a-z0-9_]*$/.test(name)) faults.push(`${name} is not in snake_case`)
  if (UNITS.test(name)) faults.push(`${name} is not in seconds, bytes or ratios`)
  if (TYPES.test(name)) faults.push(`${name} has a type in its name`)
  if ((type === 'counter') !== name.endsWith('_total')) faults.push(`${name} is a ${type}`)
  if (PARTS.test(name)) faults.push(`${name} ends like a part of a histogram`)
  return faults
}

function labelFaults(series: string, labels: string, type: string): string[] {
  const faults: string[] = []
  for (let rest = labels; rest !== '';) {
    const [all = '', name = ''] = LABEL.exec(rest) ?? []
    if (all === '') return [`${series} has malformed labels`]
    if (name === 'le' && type !== 'histogram') faults.push(`${series} is no histogram`)
    if (name === 'quantile' && type !== 'summary') faults.push(`${series} is no summary`)
    rest = rest.slice(all.length)
  }
  return faults
}
