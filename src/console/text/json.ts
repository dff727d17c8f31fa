// Indents JSON and changes nothing else. Parsing and printing it would round large numbers and drop repeated names.

const TOKEN = /"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s"{}[\],:]+/g
/** Deeper levels are indented no further: the text would grow with the square of the depth. */
const DEPTH_MAX = 20

/** Whether the text is an object or an array in JSON. */
export function isJson(text: string): boolean {
  if (!/^\s*[{[]/.test(text)) return false
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}

/** @param json valid JSON, or its beginning */
export function indented(json: string): string {
  let depth = 0
  const newLine = (step: number): string => {
    depth += step
    return `\n${'  '.repeat(Math.max(0, Math.min(depth, DEPTH_MAX)))}`
  }
  const parts = Array.from(json.matchAll(TOKEN), ([token]) => {
    if (token === '{' || token === '[') return token + newLine(1)
    if (token === '}' || token === ']') return newLine(-1) + token
    if (token === ',') return token + newLine(0)
    return token === ':' ? ': ' : token
  })
  return parts.join('')
}
