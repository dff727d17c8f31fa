// Folders of many small tests without sockets, in one process.

import { runFolder } from './folder.ts'

for (const name of ['base', 'raft', 'sim', 'storage', 'topology']) runFolder(`test/unit/${name}`)
runFolder('test/golden/formats')
