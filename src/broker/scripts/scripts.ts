// Turns EVAL, EVALSHA or FCALL into a run (machine/scripts/script-run.ts): for the log, or for this node alone.
//
// On a leader every script goes through the log, also one that only reads. A follower's copy runs those that only read,
// after READONLY. In a cluster a script without keys has no shard, and runs on the node that was asked.

import type { Argv } from '../../base/argv.ts'
import { UNDO_LEVEL } from '../../base/level.ts'
import type { Ms } from '../../base/types.ts'
import { type CommandSpec, isError } from '../../machine/command.ts'
import { LuaEngine, type Script } from '../../machine/lua/engine.ts'
import { parseShebang } from '../../machine/lua/shebang.ts'
import { commandTooLarge } from '../../machine/replies/refusals.ts'
import { type ErrorReply, fail, OK, type Reply } from '../../machine/replies/reply.ts'
import { missingCalleeWord, SHA_DIGITS } from '../../machine/scripts/callee.ts'
import {
  evalCommands,
  fcallReadOnly,
  isFcall,
  noFunction,
  noScript,
} from '../../machine/scripts/commands/scripts.ts'
import { LongRuns } from '../../machine/scripts/long-runs.ts'
import { PausedScript } from '../../machine/scripts/paused-script.ts'
import type { ScriptPorts } from '../../machine/scripts/ports.ts'
import { runCommand, type ScriptRun, TERMS } from '../../machine/scripts/script-run.ts'
import { Functions } from '../functions/functions.ts'
import { LibraryEditor } from '../functions/library-editor.ts'
import type { MachinePort, Shard, ShardsContext } from '../ports.ts'
import { Slices } from '../queue-monitor/slices.ts'
import type { RuntimeSettings } from '../runtime-settings.ts'
import type { Session } from '../sessions/session.ts'
import { textsOf } from '../stats/slow-log.ts'
import type { Transaction } from '../transactions/transaction.ts'
import { type AllCommands, RulesReader, rulesOf } from './caller-rights.ts'
import { ClientScriptObserver, type ScriptObserverContext } from './script-observer.ts'
import { ScriptTimeBudget } from './script-time-budget.ts'
import { Texts } from './texts.ts'

export const tooLongHere = fail('ERR the scripts of this transaction take too long')
const notBusy = fail('NOTBUSY No scripts in execution right now.')
const killed = fail('ERR Script killed by user with SCRIPT KILL or FUNCTION KILL')
const unkillable = fail(
  'UNKILLABLE A script is running on all replicas of its shard, so only its limit on work can stop it. It is undone then.',
)
const functionReplaced = fail('TRYAGAIN The function was replaced meanwhile, try again')

/** The SHA-1 in word `i`, in lower case; '': the word cannot be one. */
export function shaAt(argv: Argv, i: number): string {
  return argv.length(i) === SHA_DIGITS ? argv.key(i).toLowerCase() : ''
}

/** The terms that follow from the command's name. */
function termsOfName(spec: CommandSpec): number {
  if (!isFcall(spec)) return evalCommands.indexOf(spec)
  return spec === fcallReadOnly ? TERMS.READ_ONLY : 0
}

/** The scripts that a transaction has given to its shard so far, and those that it loads. */
type Given = { readonly kept: Set<string>; readonly loaded: Map<string, Script> }

/** The part of a `Request` (dispatch/request.ts) that scripts use. */
type Asked = { readonly session: Session; readonly position: number; readonly argv: Argv }

type ScriptsContext = ScriptObserverContext &
  ShardsContext & { readonly settings: Pick<RuntimeSettings, 'scriptLimits'> }

export class Scripts {
  /** What the machines of this node need to run scripts. */
  readonly ports: ScriptPorts
  readonly texts: Texts
  readonly timeBudget: ScriptTimeBudget
  readonly observer: ClientScriptObserver
  readonly functions: Functions
  readonly editor: LibraryEditor
  readonly #context: ScriptsContext
  /** The long scripts without keys. */
  readonly #slices: Slices
  /** What ends each of them with a reply. */
  readonly #running = new Map<PausedScript, (reply: Reply) => void>()

  /** @param wake lets a session try its held command again */
  constructor(context: ScriptsContext, index: AllCommands, wake: (session: Session) => void) {
    const rules = new RulesReader(index)
    this.#context = context
    this.texts = new Texts(context)
    this.timeBudget = new ScriptTimeBudget(context.ports.clock, wake)
    this.#slices = new Slices(context.ports.clock)
    this.observer = new ClientScriptObserver(context)
    this.ports = {
      engine: new LuaEngine(context.ports.lua),
      longRuns: new LongRuns(),
      rightsOf: text => rules.rightsOf(text),
      observer: this.observer,
    }
    this.functions = new Functions(context.ports, wake)
    this.editor = new LibraryEditor(context.ports, this.functions, this.ports.engine)
  }

  /** The script whose text is word `i`. It points into `argv`. */
  scriptAt(argv: Argv, i: number): Script {
    const text = argv.bytes(i)
    return { sha: this.ports.engine.sha1(text), text }
  }

  /** The error of a text that is no valid script, or null. */
  compile(script: Script): ErrorReply | null {
    return this.timeBudget.timed(() => this.ports.engine.compile(script))
  }

  /** Whether the command cannot write, by its name or by the flag `no-writes`. */
  onlyReads(spec: CommandSpec, argv: Argv, shard?: Shard): boolean {
    const asked = termsOfName(spec)
    if ((asked & TERMS.READ_ONLY) !== 0) return true
    if (isFcall(spec)) return this.functions.find(argv)?.onlyReads === true
    const text = (asked & TERMS.BY_SHA) === 0 ? argv.bytes(1) : this.#find(argv, shard)?.text
    const shebang = text === undefined ? null : parseShebang(text)
    return shebang?.kind === 'shebang' && shebang.flags?.has('no-writes') === true
  }

  #find(argv: Argv, shard: Pick<Shard, 'machine'> | undefined): Script | null {
    const sha = shaAt(argv, 1)
    return shard?.machine.scripts.find(sha) ?? this.texts.find(sha)
  }

  /**
   * The command for the log of `shard`, which this node leads. The caller proposes it at once, or not at all.
   *
   * @param argv its number of keys is valid
   */
  proposal(session: Session, spec: CommandSpec, argv: Argv, shard: Shard): Argv | ErrorReply {
    return this.#proposal(session, spec, argv, shard, null)
  }

  /** `transaction` with a `proposal` in place of each script. @returns null: it would be too large */
  runsOf(session: Session, transaction: Transaction, shard: Shard): Transaction | null {
    const given: Given = { kept: new Set(), loaded: new Map() }
    // The node's own commands run after those of the shard, but EVALSHA must find what SCRIPT LOAD brings.
    for (const { spec, argv } of transaction.steps) {
      if (spec.name !== 'script|load' || argv === undefined) continue
      const script = this.scriptAt(argv, 2)
      given.loaded.set(script.sha, script)
    }
    return transaction.withScripts((spec, argv) => {
      const run = this.#proposal(session, spec, argv, shard, given)
      return isError(run) ? null : run
    })
  }

  #proposal(
    session: Session,
    spec: CommandSpec,
    argv: Argv,
    shard: Shard,
    given: Given | null,
  ): Argv | ErrorReply {
    const { machine, replica } = shard
    const { memoryFull, options } = this.#context.ports
    let terms = termsOfName(spec)
    const called = isFcall(spec) ? this.functions.find(argv) : undefined
    if (called === null)
      return this.#run(
        session,
        argv,
        terms,
        { sha: missingCalleeWord(argv.bytes(1)), text: null },
        true,
      )
    // A shard keeps a library as it keeps a script of EVAL.
    const own = called?.library ?? ((terms & TERMS.BY_SHA) === 0 ? this.scriptAt(argv, 1) : null)
    const sha = own?.sha ?? shaAt(argv, 1)
    const cacheGuard = this.texts.cacheGuardOf(shard)
    let text: Buffer | null = null
    if (machine.scripts.find(sha) === null && given?.kept.has(sha) !== true) {
      // Without slots the shard has all scripts, or gets them from entries under way.
      const other =
        own ?? given?.loaded.get(sha) ?? (options.mode === 'cluster' ? this.texts.find(sha) : null)
      if (other !== null) {
        const isNew = own !== null && given === null && called === undefined
        const wrong = isNew ? this.#admit(own) : null
        if (wrong !== null) return wrong
        text = other.text
        terms |= TERMS.KEEPS
        given?.kept.add(sha)
        cacheGuard.invalidate()
      }
    } else if (own !== null && !cacheGuard.isValid) {
      text = own.text
      // Other commands of the transaction may have invalidated the guard, and they are not proposed yet.
      if (given === null || given.kept.size === 0) cacheGuard.revalidate()
    }
    if (memoryFull(replica.shard)) terms |= TERMS.MEMORY_FULL
    else if (machine.isFull()) terms |= TERMS.DISK_FULL
    const hasLimits = this.#context.ports.directory.map().level >= UNDO_LEVEL
    return this.#run(session, argv, terms, { sha: called?.word ?? sha, text }, hasLimits)
  }

  /** Compiles a new text of EVAL, and caches it where the node has a cache. @returns its error, or null */
  #admit(script: Script): ErrorReply | null {
    const wrong = this.compile(script)
    if (wrong === null && this.texts.isCaching) this.texts.cache.keep(script)
    return wrong
  }

  #run(
    session: Session,
    argv: Argv,
    own: number,
    { sha, text }: Pick<ScriptRun, 'sha' | 'text'>,
    hasLimits: boolean,
  ): Argv | ErrorReply {
    const { user } = session.account
    const terms = this.#context.ports.options.mode === 'cluster' ? own | TERMS.SLOTS : own
    const limits = hasLimits ? this.#context.settings.scriptLimits : undefined
    // Nobody has logged in only if the user was removed after the command was admitted.
    const rules = user === null ? 'nobody -@all' : rulesOf(user)
    return runCommand({ terms, rules, sha, text, limits }, argv) ?? commandTooLarge
  }

  /** Runs a script without keys in a transaction, unless this pass has no time left. @param machine an empty one */
  runHere(session: Session, spec: CommandSpec, argv: Argv, machine: MachinePort): Reply {
    return this.timeBudget.isExceeded ? tooLongHere : this.#runOn(session, spec, argv, machine)
  }

  /** Runs a script that only reads on a follower's copy. */
  runOnCopy(session: Session, spec: CommandSpec, argv: Argv, machine: MachinePort): Reply {
    // While the read waited, the function may have been replaced by one that writes.
    const mayWrite =
      spec !== fcallReadOnly && isFcall(spec) && this.functions.find(argv)?.onlyReads === false
    return mayWrite ? functionReplaced : this.#runOn(session, spec, argv, machine)
  }

  /** Runs a script outside the log, and measures it. */
  #runOn(session: Session, spec: CommandSpec, argv: Argv, machine: MachinePort): Reply {
    const since = this.#context.meter.start(spec)
    const reply = this.#evaluate(session, spec, argv, machine, false) as Reply
    this.#measure(session, spec, argv, since, reply)
    return reply
  }

  /** Runs a script without keys, which may pause. @param machine an empty one @returns null: it answers later */
  runAlone(request: Asked, spec: CommandSpec, machine: MachinePort): Reply | null {
    const { session, position } = request
    const since = this.#context.meter.start(spec)
    const outcome = this.#evaluate(session, spec, request.argv, machine, true)
    if (!(outcome instanceof PausedScript)) {
      this.#measure(session, spec, request.argv, since, outcome)
      return outcome
    }
    const argv = request.argv.copy()
    session.markWait(position, null)
    const end = (reply: Reply): void => {
      this.#running.delete(outcome)
      this.#measure(session, spec, argv, since, reply)
      session.answer(position, reply)
      this.observer.flush()
    }
    this.#running.set(outcome.onEnd(end), end)
    this.#slices.add(() => {
      try {
        if (!session.closed && this.#running.has(outcome)) return !outcome.resume(false)
      } catch (error) {
        session.answer(position, session.fault(error))
      }
      this.#running.delete(outcome)
      outcome.abandon()
      return false
    })
    return null
  }

  /** SCRIPT KILL and FUNCTION KILL. They end only runs outside the log: all replicas must stop at the same step. */
  kill(): Reply {
    const running = [...this.#running]
    for (const [script, end] of running) {
      script.abandon()
      end(killed)
    }
    if (this.ports.longRuns.size > 0) return unkillable
    return running.length > 0 ? OK : notBusy
  }

  #measure(session: Session, spec: CommandSpec, argv: Argv, since: Ms, reply: Reply): void {
    const { meter } = this.#context
    const tooLong = meter.stop(spec, since, reply)
    if (tooLong >= 0) meter.note(spec, tooLong, textsOf(argv), argv.count, session)
  }

  /** What a run outside the log has as its SHA-1 and its text. */
  #scriptOf(spec: CommandSpec, argv: Argv, machine: MachinePort): Script | ErrorReply {
    if (isFcall(spec)) {
      const called = this.functions.find(argv)
      return called === null ? noFunction : { sha: called.word, text: called.library.text }
    }
    if ((termsOfName(spec) & TERMS.BY_SHA) !== 0) return this.#find(argv, { machine }) ?? noScript
    const script = this.scriptAt(argv, 1)
    return this.#admit(script) ?? script
  }

  #evaluate(
    session: Session,
    spec: CommandSpec,
    argv: Argv,
    machine: MachinePort,
    mayPause: boolean,
  ): Reply | PausedScript {
    const script = this.#scriptOf(spec, argv, machine)
    if (isError(script)) return script
    const run = this.#run(session, argv, termsOfName(spec), script, true)
    if (isError(run)) return run
    return this.timeBudget.timed(() =>
      machine.evaluate(run, this.#context.ports.clock.now(), mayPause),
    )
  }
}
