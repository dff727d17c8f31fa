// The settings and the level of the cluster.

import type { Body } from '../../../api/operations.ts'
import type { Cluster, ClusterSettings, Level } from '../../../api/schemas/cluster.ts'
import { type Action, ActionButton } from '../../parts/action.tsx'
import { Field } from '../../parts/field.tsx'
import { Facts, Section } from '../../parts/layout.tsx'
import { call } from '../../state/request.ts'
import { exactDuration, sentence, size } from '../../text/format.ts'

const MIB = 1024 * 1024

export function Settings({ cluster: { settings, level, may } }: { cluster: Cluster }) {
  if (settings === null || level === null) return null
  const mayUpgrade = may.includes('setUpgrade')
  const mayRise = level.next !== '' && level.awaitedNodeIds.length === 0
  const tools = (
    <>
      <ActionButton may={mayUpgrade && mayRise} action={() => upgrade('apply', level)}>
        Upgrade
      </ActionButton>
      <ActionButton may={mayUpgrade} action={() => upgrade(level.held ? 'release' : 'hold', level)}>
        {level.held ? 'Release the version' : 'Hold the version'}
      </ActionButton>
      <ActionButton may={may.includes('setClusterSettings')} action={() => change(settings)}>
        Change
      </ActionButton>
    </>
  )
  return (
    <Section title="Settings" tools={tools}>
      <Facts
        of={{
          'Replicas per shard': settings.replicas,
          'Copy rate': `${size(settings.copyRate)}/s`,
          'Replace a node after': exactDuration(settings.replaceAfterMs),
          'Auto-balance': settings.autoBalance ? 'on' : 'off',
          'Cluster version': level.held ? `${level.level}, held` : level.level,
          'Upgrade is waiting for': (level.next && level.awaitedNodeIds.join(', ')) || null,
        }}
      />
    </Section>
  )
}

function change(old: ClusterSettings): Action {
  const rateText = String(Math.round(old.copyRate / MIB))
  return {
    title: 'Cluster settings',
    says: 'Additional replicas start copying immediately. With one replica, losing a disk loses data.',
    fields: (
      <div class="pair">
        <Field
          name="replicas"
          label="Replicas per shard"
          value={old.replicas}
          options={[1, 3, 5].map(n => [n, String(n)])}
        />
        <Field name="rate" label="Copy rate in MiB/s" value={rateText} isRequired />
        <Field
          name="after"
          label="Replace a node after"
          value={exactDuration(old.replaceAfterMs)}
          isRequired
        />
        <Field
          name="balance"
          label="Auto-balance"
          value={old.autoBalance ? 'on' : 'off'}
          options={[
            ['on', 'on'],
            ['off', 'off'],
          ]}
        />
      </div>
    ),
    verb: 'Save',
    isDangerous: true,
    run: async answers => {
      const wanted: ClusterSettings = {
        replicas: answers.whole('replicas'),
        copyRate: answers.text('rate') === rateText ? old.copyRate : answers.whole('rate') * MIB,
        replaceAfterMs: answers.duration('after'),
        autoBalance: answers.text('balance') === 'on',
      }
      if (wanted.copyRate === 0) throw new Error('the copy rate must be at least 1 MiB/s')
      const changed = Object.entries(wanted).filter(
        ([name, value]) => value !== old[name as keyof ClusterSettings],
      )
      if (changed.length === 0) return 'Nothing was changed.'
      await call('setClusterSettings', {}, { body: Object.fromEntries(changed) })
      return 'Settings saved.'
    },
  }
}

function upgrade(action: Body<'setUpgrade'>['action'], { level, next }: Level): Action {
  const [verb, says, result] = {
    hold: [
      'Hold',
      `The cluster stays at version ${level} when you upgrade its nodes, so that you can roll back.`,
      'held',
    ],
    release: [
      'Release',
      'The cluster version is upgraded automatically once all nodes support a newer one. After that, older builds are refused.',
      'released',
    ],
    apply: [
      'Upgrade',
      `After this, older builds are refused. It cannot be undone. New in the next version: ${sentence(next)}`,
      'upgraded',
    ],
  }[action]
  return {
    title: `${verb} the cluster version`,
    says,
    verb: `${verb} the version`,
    isDangerous: action !== 'hold',
    run: async () => {
      await call('setUpgrade', {}, { body: { action } })
      return `The cluster version is ${result}.`
    },
  }
}
