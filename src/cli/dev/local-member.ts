// A node that runs on this machine, found by its gRPC port. `slotcast join` makes further nodes like it.

import { existsSync, readdirSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { Document } from 'yaml'
import { OperationalError } from '../../base/errors.ts'
import { isLoopback } from '../../base/loopback.ts'
import type { Address, Roster } from '../../base/roster.ts'
import { formatAddress, loadConfig, type NodeConfig } from '../../config/config.ts'
import { readConfigFile } from '../../config/files.ts'
import { environmentName, OPTION_KEYS } from '../../config/table.ts'
import { escaped } from '../../config/written.ts'
import { readYaml } from '../../config/yaml-source.ts'
import { NodeDisk } from '../../storage/node-disk.ts'
import { readBelonging } from '../../storage/roster-file.ts'
import { commandOf, listenerOf } from '../../system/processes.ts'
import { LISTENER_NAMES } from './local-cluster.ts'
import { holderOf } from './start-checks.ts'

export class LocalMember {
  /** The node's configuration. The last file is its own, the others are common to all nodes. */
  readonly files: readonly string[]
  readonly config: NodeConfig

  private constructor(files: readonly string[]) {
    this.files = files
    // The files may refer to variables, but the options in this environment are not those of that node.
    const unset = OPTION_KEYS.map(key => [environmentName(key), undefined])
    this.config = loadConfig(files, { ...process.env, ...Object.fromEntries(unset) }).config
  }

  /**
   * Looks at the arguments of the process that listens at `address`, and then into `dataDir`.
   *
   * @throws OperationalError CONFIG when there is no such node
   */
  static find(address: Address, dataDir: string): LocalMember {
    const words = commandOf(listenerOf(address)) ?? []
    const names = existsSync(dataDir)
      ? readdirSync(dataDir).filter(name => /^n\d+\.yaml$/.test(name))
      : []
    const candidates = [
      words.filter((_, i) => words[i - 1] === '--config'),
      ...names.map(name => [join(dataDir, 'cluster.yaml'), join(dataDir, name)]),
    ]
    for (const files of candidates) {
      if (files.length === 0 || !files.every(file => existsSync(file))) continue
      const member = new LocalMember(files)
      const { node } = member.config
      const isHere = isLoopback(address.host) || address.host === node.grpc.advertise.host
      if (isHere && node.grpc.listen.port === address.port && holderOf(node) !== 0) return member
    }
    throw new OperationalError(
      'CONFIG',
      `no node of \`slotcast dev\` has the gRPC address ${formatAddress(address)}. Start it first, in this directory. Other clusters grow by \`slotcast node\` with node.join (docs/scaling.md)`,
    )
  }

  /** The directory of its configuration. */
  get directory(): string {
    return dirname(this.files.at(-1) as string)
  }

  /** What it knows of the cluster now. Null: the cluster is not bootstrapped yet. */
  get roster(): Roster | null {
    return readBelonging(new NodeDisk(), this.config.node.dataDir).roster
  }

  /** The configuration file of node `number`: that of this node, with ports that differ as the numbers do. */
  textFor(number: number, dataDir: string): string {
    const { node } = this.config
    const { file, text } = readConfigFile(this.files.at(-1) as string, process.env)
    const document = new Document({})
    for (const [key, written] of readYaml(file, text, []).values) {
      if (/^node\.(seeds|host_label|join_token(_file)?)$/.test(key)) continue
      const isPlainNumber = `${written.number}` === written.text
      document.setIn(key.split('.'), isPlainNumber ? written.number : written.text)
    }
    document.setIn(['node', 'id'], `n${number}`)
    document.setIn(['node', 'data_dir'], escaped(resolve(dataDir)))
    document.setIn(['node', 'join'], formatAddress(node.peer.advertise))
    const shifted = ({ host, port }: Address): string =>
      formatAddress({ host, port: port + number - node.id })
    for (const listener of LISTENER_NAMES)
      for (const key of ['listen', 'advertise'] as const)
        document.setIn(['node', listener, key], shifted(node[listener][key]))
    for (const [protocol, named] of Map.groupBy(node.listeners ?? [], each => each.protocol)) {
      const items = (key: 'listen' | 'advertise'): string[] =>
        named.map(each => `${each.name}=${shifted(each[key])}`)
      document.setIn(['node', protocol, 'listeners'], items('listen'))
      document.setIn(['node', protocol, 'advertised_listeners'], items('advertise'))
    }
    return String(document)
  }
}
