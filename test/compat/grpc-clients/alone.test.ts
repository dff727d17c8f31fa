// What the programs of the contract do without a cluster, and when nobody talks to them.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { test } from 'node:test'
import { LocalCluster } from '../../chaos/cluster.ts'
import { ask } from '../../integration/slotcast-process.ts'
import { LOGIN } from '../../support/application-user.ts'
import { ONLY_FULL } from '../../support/full.ts'
import type { Language } from './languages/language.ts'
import { LANGUAGES } from './languages.ts'

const RUN_MS_MAX = 60_000
/** Nothing listens there. */
const NOBODY = '127.0.0.1:9'

/** The program with an input that says nothing, and ends once the program has appended an entry. */
function run({ command: [program, ...first] }: Language, address: string, login: object) {
  const args = [...first, address, 'alone-stream', 'alone-channel', 'alone', '50']
  const options = { timeout: RUN_MS_MAX, env: { ...process.env, ...login } }
  return new Promise<{ status: number | null; stdout: string; stderr: string }>(resolve => {
    const child = execFile(program, args, options, (_, stdout, stderr) =>
      resolve({ status: child.exitCode, stdout, stderr }),
    )
    let told = ''
    child.stdout?.on('data', text => {
      told += text
      if (told.includes('"appended"')) child.stdin?.end()
    })
  })
}

for (const language of LANGUAGES) {
  const skip = ONLY_FULL || language.missing()
  test(`without a cluster the program in ${language.name} ends with one line`, {
    skip,
  }, async () => {
    language.build()
    const { status, stdout, stderr } = await run(language, NOBODY, {})
    assert.equal(status, 1, stderr)
    assert.equal(stdout, '')
    assert.match(stderr, /^no cluster answers: 127\.0\.0\.1:9: .+\n$/)
  })

  test(`the program in ${language.name} logs in, and without input it ends with true counts`, {
    skip,
  }, async () => {
    language.build()
    await LocalCluster.run({ nodes: 1 }, async cluster => {
      const port = cluster.respPort(1)
      const { SLOTCAST_USER: user, SLOTCAST_PASSWORD: password } = LOGIN
      await ask(port, ['ACL', 'SETUSER', user, 'on', `>${password}`, '~*', '&*', '+@all'])
      await ask(port, ['ACL', 'SETUSER', 'default', 'off'])
      assert.match((await run(language, cluster.grpcAddress(1), {})).stderr, /NOAUTH/)
      const { status, stdout, stderr } = await run(language, cluster.grpcAddress(1), LOGIN)
      assert.equal(status, 0, stderr)
      const told = stdout
        .trim()
        .split('\n')
        .map(line => JSON.parse(line))
      const last = told.at(-1)
      assert.equal(last.event, 'done')
      for (const name of ['appended', 'settled', 'published', 'message'])
        assert.equal(last[name], told.filter(({ event }) => event === name).length, name)
      assert.ok(last.appended > 0)
      assert.equal(last.settled, last.appended)
    })
  })
}
