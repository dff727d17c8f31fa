// Generates docs/reference/errors.md from the table of errors.

import { CLIENT_ERRORS, type ClientError, type Retry } from '../../src/base/errors.ts'

const INTRODUCTION = `# Errors

Generated from \`src/base/errors.ts\` by \`npm run docs\`. Change it there.

An error has the same text on every interface: a word in capitals and a description. RESP sends it as an error. A
gRPC call ends with the status below. Its message is the text, cut at 1,024 characters, which is also in the trailer
\`slotcast-code\`. \`grpc-status-details-bin\` holds a \`google.rpc.Status\` with
\`ErrorInfo{reason, domain: "slotcast"}\`, and a \`RetryInfo\` if waiting helps. In a \`CommandService.Session\` the text
is the outcome of the call. An unlisted word counts as \`ERR\`.

*Retry* says what happens when you repeat the same call:

- *later*: safe. The call had no effect, and may succeed after a while.
- *elsewhere*: safe. The call had no effect, and may succeed at another node.
- *useless*: safe. The call had no effect, and fails again until the call or the data changes.
- *unknown*: **not safe** without a \`Producer\` mark. The call may have taken effect.

This is about the attempt that got the error. If an earlier attempt ended without an answer, its outcome stays unknown,
whatever the next one is told: its user may have lost the right meanwhile.

| Error | gRPC status | Reason | Retry | What to do |
| --- | --- | --- | --- | --- |
`

const TRANSPORT = `
## Errors of gRPC itself

The gRPC libraries create these errors. A write may have taken effect, and only a \`Producer\` mark makes it safe to
repeat it.

| gRPC status | When | Retry |
| --- | --- | --- |
| \`DEADLINE_EXCEEDED\` | The call's deadline passed. A wait ends, and takes no data afterwards. | unknown |
| \`CANCELLED\` | The caller cancelled the call. A wait ends in the same way. | unknown |
| \`UNAVAILABLE\` | The connection is lost, or the node is stopping. | unknown |
| \`RESOURCE_EXHAUSTED\` | The message is larger than \`cluster.grpc.message_bytes_max\`, or than the client accepts. | useless; unknown if it was an answer |
| \`INTERNAL\` | The message could not be decoded. | useless |
| \`UNIMPLEMENTED\` | The service or the call does not exist. | useless |
`

const RETRY_TEXT: Readonly<Record<Retry, string>> = {
  later: 'later',
  elsewhere: 'elsewhere',
  useless: 'useless',
  unknown: '**unknown**',
}

function row({ word, text, grpc, reason, retry, advice }: ClientError): string {
  const error = text === undefined ? word : `${text}…`
  return `| \`${error}\` | \`${grpc}\` | \`${reason}\` | ${RETRY_TEXT[retry]} | ${advice} |\n`
}

/** The text of docs/reference/errors.md. */
export function errorsPage(): string {
  return INTRODUCTION + CLIENT_ERRORS.map(row).join('') + TRANSPORT
}
