// The folders that the build of the site reads and writes.

import { join } from 'node:path'

export const SITE = import.meta.dirname
export const ROOT = join(SITE, '..')
/** The tools of other languages keep their files here between builds. */
export const WORK = join(SITE, '.tmp')
/** The pages as VitePress reads them. They must be below site/ to find its packages. */
export const STAGE = join(WORK, 'pages')
/** Files in this folder enter the site unchanged. */
export const PUBLIC = join(STAGE, 'public')
