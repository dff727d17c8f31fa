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
        Raise the level
      </ActionButton>
      <ActionButton may={mayUpgrade} action={() => upgrade(level.held ? 'release' : 'hold', level)}>
        {level.held ? 'Release the level' : 'Hold the level'}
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
          'Replicas of a shard': settings.replicas,
          'Copy rate': `${size(settings.copyRate)}/s`,
          'Replace a node after': exactDuration(settings.replaceAfterMs),
          'Automatic balance': settings.autoBalance ? 'on' : 'off',
          Level: level.held ? `${level.level}, held` : level.level,
          'The next level waits for': (level.next && level.awaitedNodeIds.join(', ')) || null,
        }}
      />
    </Section>
  )
}

function change(old: ClusterSettings): Action {
  const rateText = String(Math.round(old.copyRate / MIB))
  return {
    title: 'Settings of the cluster',
    says: 'More replicas are copied at once. With one replica, a lost disk loses data.',
    fields: (
      <div class="pair">
        <Field
          name="replicas"
          label="Replicas of a shard"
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
          label="Automatic balance"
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
      if (wanted.copyRate === 0) throw new Error('the copy rate is at least 1 MiB/s')
      const changed = Object.entries(wanted).filter(
        ([name, value]) => value !== old[name as keyof ClusterSettings],
      )
      if (changed.length === 0) return 'Nothing was changed.'
      await call('setClusterSettings', {}, { body: Object.fromEntries(changed) })
      return 'The settings are saved.'
    },
  }
}

function upgrade(action: Body<'setUpgrade'>['action'], { level, next }: Level): Action {
  const [verb, says, result] = {
    hold: [
      'Hold',
      `The cluster stays at level ${level} when its nodes get a new build, so that you can go back.`,
      'held',
    ],
    release: [
      'Release',
      'The level rises by itself once all nodes know a higher one. From then on older builds are refused.',
      'released',
    ],
    apply: [
      'Raise',
      `From then on older builds are refused. It cannot be undone. The next level brings: ${sentence(next)}`,
      'raised',
    ],
  }[action]
  return {
    title: `${verb} the level`,
    says,
    verb: `${verb} the level`,
    isDangerous: action !== 'hold',
    run: async () => {
      await call('setUpgrade', {}, { body: { action } })
      return `The level is ${result}.`
    },
  }
}
