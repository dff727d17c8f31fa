// ScriptService as commands.

import {
  type ScriptServiceRunRequest,
  ScriptServiceService,
} from '../../../gen/slotcast/v1/script_service.ts'
import { replyMessage } from '../execute.ts'
import type { Mappings } from '../unary.ts'
import * as read from './reading.ts'
import { type ArgsWriter, each, nameFault, some, value, write } from './writing.ts'

/** ScriptService. The response of Run has any reply, which is written by hand. */
export const SCRIPT_SERVICE = {
  ...ScriptServiceService,
  run: {
    ...ScriptServiceService.run,
    responseSerialize: (message: Buffer): Buffer => message,
    responseDeserialize: (message: Buffer): Buffer => message,
  },
}

/** The name of the command, and the text or its SHA-1. */
const script: ArgsWriter<ScriptServiceRunRequest> = ({ script, readOnly }, args) => {
  if (script === undefined) return 'text or sha is required'
  args.text(`${script.$case === 'sha' ? 'EVALSHA' : 'EVAL'}${readOnly ? '_RO' : ''}`)
  return write(args, 'script', script.value)
}

const keys: ArgsWriter<ScriptServiceRunRequest> = (request, args) => {
  args.text(String(request.keys.length))
  for (const key of request.keys) {
    const fault = nameFault('keys', key) ?? write(args, 'keys', key)
    if (fault !== null) return fault
  }
  return null
}

export const scriptMappings: Mappings<typeof SCRIPT_SERVICE> = {
  run: { command: [script, keys, each('args')], answer: replyMessage },
  load: {
    command: ['SCRIPT', 'LOAD', value('text')],
    answer: reply => ({ sha: read.text(reply) }),
  },
  exists: {
    command: ['SCRIPT', 'EXISTS', some('shas'), each('shas')],
    answer: reply => ({ exist: read.items(reply).map(read.flag) }),
  },
  flush: { command: ['SCRIPT', 'FLUSH'], answer: read.nothing },
}
