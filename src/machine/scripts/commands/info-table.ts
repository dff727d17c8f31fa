// What Slotcast knows of the commands for scripts. commands/command-info.ts explains the format.
//
// SCRIPT and FUNCTION are commands of the broker.

export const SCRIPT_INFO = {
  scripting: `
eval -3 2.6.0 noscript stale may_replicate no_mandatory_keys movablekeys, counted 2 RW ACCESS UPDATE
  Executes a server-side Lua script.
  Depends on the script that is executed.
eval_ro -3 7.0.0 readonly noscript stale no_mandatory_keys movablekeys, counted 2 RO ACCESS
  Executes a read-only server-side Lua script.
  Depends on the script that is executed.
evalsha -3 2.6.0 noscript stale may_replicate no_mandatory_keys movablekeys, counted 2 RW ACCESS UPDATE
  Executes a server-side Lua script by SHA1 digest.
  Depends on the script that is executed.
evalsha_ro -3 7.0.0 readonly noscript stale no_mandatory_keys movablekeys, counted 2 RO ACCESS
  Executes a read-only server-side Lua script by SHA1 digest.
  Depends on the script that is executed.
fcall -3 7.0.0 noscript stale may_replicate no_mandatory_keys movablekeys, counted 2 RW ACCESS UPDATE
  Calls a function of a library.
  Depends on the function that is executed.
fcall_ro -3 7.0.0 readonly noscript stale no_mandatory_keys movablekeys, counted 2 RO ACCESS
  Calls a function that has the flag no-writes.
  Depends on the function that is executed.
slotcast.script -6 1.0.0 write, counted 5 RW ACCESS UPDATE
  Runs a script on the terms that the leader has set.
slotcast.script-flush 1 1.0.0 write
  Removes all scripts of the shard.
slotcast.script-load 3 1.0.0 write
  Keeps a script until all are removed.
`,
}
