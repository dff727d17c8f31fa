// Reads the configuration files of a node from disk.

import { existsSync, readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { OperationalError } from '../base/errors.ts'
import { decodeText } from '../base/text-encoding.ts'
import { readPath } from './paths.ts'
import type { ReadContext } from './settings.ts'
import type { ConfigSource } from './sources.ts'
import { OPTIONS } from './table.ts'
import { type Environment, quoted } from './written.ts'

export type ConfigFile = {
  readonly file: string
  /** Decoded. */
  readonly text: string
  /** It begins with a comment and has only CR for line ends, so a strict YAML parser sees nothing in it. */
  readonly isOneComment?: boolean
}

/** @throws OperationalError CONFIG */
export function readConfigFile(written: string, environment: Environment): ConfigFile {
  try {
    const file = readPath(written, environment, () => {})
    if (file instanceof Error) throw new Error(`--config ${file.message}`)
    const bytes = readFileSync(file)
    const isOneComment = /^\s*#[^\n]*\r[^\n]+\n?$/.test(bytes.toString())
    return { file, text: decodeText(bytes), isOneComment }
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    const reason = code === 'EISDIR' ? `${written} is a directory, not a YAML file` : message
    throw new OperationalError('CONFIG', `configuration: ${reason}`, error)
  }
}

/**
 * The data directory to use. A node may have run while a file with CR line ends had no effect. Its data is then where
 * the other sources say, and it must not start empty in `dataDir`.
 */
export function keptDataDir(
  dataDir: string,
  files: readonly ConfigFile[],
  sources: readonly ConfigSource[],
  { findings }: ReadContext,
): string {
  const key = 'node.data_dir'
  const hasData = (directory: string): boolean => existsSync(`${directory}/identity`)
  for (const { file, isOneComment } of hasData(dataDir) ? files : [])
    if (isOneComment)
      findings.warnings.push(
        `${file} has CR line ends, so earlier builds ignored all its options. Check them, and save it with LF line ends`,
      )
  const file = files[sources.findLastIndex(({ values }) => values.has(key))]
  if (!file?.isOneComment || hasData(dataDir)) return dataDir
  const other = sources.findLast(({ values }, i) => values.has(key) && !files[i]?.isOneComment)
  const former = resolve(`${other?.values.get(key)?.text ?? OPTIONS[key].default}`)
  if (!hasData(former)) return dataDir
  findings.warnings.push(
    `${file.file}: ${key} is ignored, because the file has CR line ends and there is data in ${quoted(former)}. Move the data while the node is stopped, and save the file with LF line ends`,
  )
  return former
}
