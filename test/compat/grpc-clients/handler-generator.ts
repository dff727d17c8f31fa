// Makes a handler from a seed: a plan (job-program.ts), the rules of its world (job-world.ts), and what it must have done
// when its job is done. That is the same however often the handler is interrupted.

import { Prng } from '../../sim/prng.ts'
import { CODE, effect, type Rule } from './job-world.ts'

/** The runner makes this a fact once the job has died. */
export const HAS_DIED = 'the job has died'
const DEPTH_MAX = 3
const CLASSES = ['Declined', 'Outage'] as const

const WEIGHTS = {
  step: 1,
  probe: 2,
  wait: 3,
  children: 1,
  changingChildren: 0.3,
  caught: 3,
  retried: 2,
  nested: 1,
  loop: 1,
  branches: 2,
  race: 2,
  approval: 1,
  detached: 1,
}
type Kind = keyof typeof WEIGHTS
const KINDS = Object.keys(WEIGHTS) as Kind[]
const LEAVES: readonly Kind[] = ['step', 'probe', 'wait']
/** These neither park the job nor fail its attempt, so a race beside them always comes to its end. */
const CALM: readonly Kind[] = ['step', 'caught', 'nested', 'loop', 'branches', 'race']
/** These depend on calls that another branch would prevent if it parked the job or failed. */
const SENSITIVE: readonly Kind[] = ['race', 'approval', 'detached']

export type Variant = {
  /** It begins every name, so that a child's items find their world. */
  readonly id: string
  readonly kids: string
  /** Sleeps then take time, and probes fail attempts. */
  readonly isDisturbed: boolean
  readonly canDetach: boolean
  /** The job ends after its first delivery, with the `laterJobs` of changing children. */
  readonly endsLater: boolean
}

/** An item, and the value that it must give. */
type Part = { readonly item: object; readonly value: unknown }
/** What may stand at a place in the plan. */
type Place = { readonly kinds: readonly Kind[]; readonly depth: number }

const below = ({ kinds, depth }: Place, banned: readonly Kind[] = []): Place => ({
  kinds: kinds.filter(kind => !banned.includes(kind)),
  depth: depth + 1,
})
/** Java and Python know that a wait belongs to a step only in the step's own thread. */
const insideStep = (place: Place): Place => below(place, ['branches', ...SENSITIVE])
const listOf = (kind: 'seq' | 'all', parts: readonly Part[]): Part => ({
  item: { [kind]: parts.map(({ item }) => item) },
  value: parts.map(({ value }) => value),
})

export class GeneratedHandler {
  readonly plan: object[]
  readonly result: unknown[]
  readonly rules: Record<string, Rule> = {}
  /** Each of these must succeed once, and no other step or child may. */
  readonly effects: string[] = []
  /** These items stand outside steps, so every run asks them again. */
  readonly probes = new Set<string>()
  /** The names of the signals, each with the step that asks for it, if any. */
  readonly signals = new Map<string, string | null>()
  /** Its job may also die because its children differ. */
  changesChildren = false
  readonly #variant: Variant
  #random: Prng
  #names = 0

  constructor(seed: number, variant: Variant) {
    this.#variant = variant
    this.#random = new Prng(`handler ${seed}`)
    const parts = this.#some(2, 4, () => this.#any({ kinds: KINDS, depth: 0 }))
    parts.push(this.probe())
    this.plan = parts.map(({ item }) => item)
    this.result = parts.map(({ value }) => value)
  }

  step(_?: Place, name = this.#name('step')): Part {
    this.effects.push(name)
    return { item: effect(name), value: name }
  }

  /** The handler's own code fails here, once or until the job is dead. */
  probe(): Part {
    const name = this.#name('probe')
    const rule = this.#random.pick([{}, { throws: 'Error' }, { throws: 'Error', until: HAS_DIED }])
    if (this.#variant.isDisturbed) this.rules[name] = rule
    this.probes.add(name)
    return { item: { ask: name }, value: name }
  }

  wait(): Part {
    if (this.#random.chance(0.7)) return this.#signal(null)
    return {
      item: { sleep: this.#name('sleep'), ms: this.#variant.isDisturbed ? 50 : 0 },
      value: null,
    }
  }

  children(): Part {
    const names = this.#some(1, 3, () => this.#name('child'))
    for (const name of names) this.effects.push(name)
    const jobs = names.map(ask => ({ data: { plan: [{ ask }] } }))
    return { item: this.#childrenItem(jobs), value: names.map(name => [name]) }
  }

  changingChildren(): Part {
    this.changesChildren = true
    const [first, later] = [
      ['ann', 'bob'],
      this.#random.pick([
        ['bob', 'ann'],
        ['abe', 'ann', 'bob'],
      ]),
    ]
    const jobsOf = (users: string[]) => users.map(result => ({ data: { result } }))
    const item = { ...this.#childrenItem(jobsOf(first)), laterJobs: jobsOf(later) }
    return { item, value: this.#variant.endsLater ? later : first }
  }

  /** A call fails until the handler has gone on to its fallback. A later call would succeed, and have a second effect. */
  caught(place: Place): Part {
    const fallback = this.#name('fallback')
    const ofChildren = place.kinds.includes('children') && this.#random.chance(0.25)
    const type = ofChildren ? 'ChildrenFailed' : this.#random.pick(CLASSES)
    const name = this.#name(ofChildren ? 'child' : 'failing')
    this.#fail(name, ofChildren ? 'Error' : type, fallback)
    const call = ofChildren
      ? this.#childrenItem([{ data: { plan: [{ ask: name }] } }])
      : effect(name)
    // This `try` would catch the passing errors of `retried` too.
    const tried = this.#around(
      { item: call, value: null },
      type,
      below(place, ['retried', 'approval']),
    )
    const pause = this.#some(0, place.kinds.includes('wait') ? 1 : 0, () => this.wait())
    const rest = this.#some(0, 1, () => this.#any(below(place)))
    const { item, value } = listOf('seq', [...pause, this.step(place, fallback), ...rest])
    const detail = { Declined: `${name} ${CODE}`, Outage: '', ChildrenFailed: 'dead' }[type]
    return {
      item: { try: tried.item, catch: { ...this.#wrongCatch(type), [type]: item } },
      value: [type, detail, value],
    }
  }

  /** A step's error ends the attempt, perhaps after a compensation, and the step succeeds in a later one. */
  retried(place: Place): Part {
    const [name, type] = [this.#name('flaky'), this.#random.pick(CLASSES)]
    const undo = this.#random.chance(0.6) ? this.#name('undo') : undefined
    this.#fail(name, type, undo)
    const step = this.step(place, name)
    return undo ? this.#compensated(step, type, undo) : step
  }

  nested(place: Place): Part {
    const { item, value } = listOf(
      'seq',
      this.#some(1, 2, () => this.#any(insideStep(place))),
    )
    return { item: { step: this.#name('outer'), body: item }, value }
  }

  /** Each round draws the same body, with other names. */
  loop(place: Place): Part {
    const [random, body] = [this.#random, this.#name('loop').slice(this.#variant.id.length)]
    const rounds = this.#some(2, 3, () => {
      this.#random = random.fork(body)
      return this.#any(below(below(place)))
    })
    this.#random = random
    return listOf('seq', rounds)
  }

  branches(place: Place): Part {
    const isCalm = this.#random.chance(0.3) || place.kinds.every(kind => CALM.includes(kind))
    const inner = below(place, isCalm ? KINDS.filter(kind => !CALM.includes(kind)) : SENSITIVE)
    const branch = () =>
      listOf(
        'seq',
        this.#some(1, 2, () => this.#any(inner)),
      )
    return listOf('all', this.#some(2, 3, branch))
  }

  /** The losers end only once the handler has acted on the winner. Acting on a loser is an effect that must not be. */
  race(place: Place): Part {
    const book = this.#name('book')
    const names = this.#some(2, 3, () => this.#name('racer'))
    const index = this.#random.below(names.length)
    const losers = names.toSpliced(index, 1)
    for (const name of losers) this.rules[name] = { after: [book] }
    this.rules[book] = { after: losers }
    const racers = names.map(name => this.step(place, name))
    const rest = this.#some(0, 1, () => this.#any(below(place)))
    const sequel = listOf('seq', [this.step(place, book), ...rest])
    const winners = names.map((_, i) => (i === index ? sequel.item : effect(this.#name('wrong'))))
    return {
      item: { race: racers.map(({ item }) => item), winners },
      value: [index, names[index], sequel.value],
    }
  }

  /** The signal comes only once the other branch has asked for it. */
  approval(place: Place): Part {
    const request = this.#name('request')
    const before = this.#some(0, 2, () =>
      this.#any({
        kinds: place.kinds.filter(kind => ['step', 'retried'].includes(kind)),
        depth: 0,
      }),
    )
    if (this.#random.chance(0.5)) this.#fail(request, 'Error')
    const branches = [this.#signal(request), listOf('seq', [...before, this.step(place, request)])]
    return listOf('all', this.#random.chance(0.5) ? branches : branches.toReversed())
  }

  detached(place: Place): Part {
    const name = this.#name('detached')
    this.#fail(name, 'Error')
    const step = this.step(place, name)
    return this.#variant.canDetach ? { item: { detach: step.item }, value: null } : step
  }

  #any(place: Place): Part {
    const kinds = place.kinds.filter(kind => place.depth < DEPTH_MAX || LEAVES.includes(kind))
    let left = this.#random.float() * kinds.reduce((sum, kind) => sum + WEIGHTS[kind], 0)
    for (const kind of kinds) {
      left -= WEIGHTS[kind]
      if (left < 0) return this[kind](place)
    }
    return this.step()
  }

  /** Puts a failing call into what its error must pass through. */
  #around(failing: Part, type: string, place: Place): Part {
    const shapes = ['plain', 'plain', 'after', 'step', 'compensated', 'missed', 'beside'] as const
    switch (this.#random.pick(shapes)) {
      case 'after':
        return listOf('seq', [this.#any(below(place, ['detached'])), failing])
      case 'step':
        return { item: { step: this.#name('outer'), body: failing.item }, value: null }
      case 'compensated':
        return this.#compensated(failing, type, this.#name('undo'))
      case 'missed':
        return { item: { try: failing.item, catch: this.#wrongCatch(type) }, value: null }
      case 'beside':
        return place.kinds.includes('branches') ? listOf('all', [this.step(), failing]) : failing
      default:
        return failing
    }
  }

  #compensated({ item, value }: Part, type: string, undo: string): Part {
    const rethrow = this.#random.pick(['same', 'wrapped'])
    return {
      item: { try: item, catch: { [type]: this.step(undefined, undo).item }, rethrow },
      value,
    }
  }

  #wrongCatch(type: string): object {
    return { [type === 'Outage' ? 'Declined' : 'Outage']: effect(this.#name('wrong')) }
  }

  #fail(name: string, throws: string, until?: string): void {
    this.rules[name] = { throws, until, wrapped: this.#random.chance(0.3) }
  }

  #signal(request: string | null): Part {
    const name = this.#name('signal')
    this.signals.set(name, request)
    return { item: { waitFor: name }, value: name }
  }

  #childrenItem(jobs: readonly object[]): object {
    return { children: this.#name('children'), queue: this.#variant.kids, jobs }
  }

  #some<T>(least: number, most: number, make: () => T): T[] {
    return Array.from({ length: this.#random.between(least, most) }, make)
  }

  #name(role: string): string {
    this.#names += 1
    return `${this.#variant.id}/${role}${this.#names}`
  }
}
