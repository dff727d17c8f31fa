// Finds uses of what grpc-js excludes from its public API, which any minor version of it may change.

const RULES: readonly (readonly [RegExp, string])[] = [
  [/(?:\.|\[['"]|\boverride )_[a-z]\w*/i, 'a member with an underscore is private'],
  [/['"]@grpc\/grpc-js\//, 'only the main module of grpc-js is public'],
  [/\bexperimental\b(?![-\w])|\binternalChannel\b/, 'this part of grpc-js is not public'],
  [/\bextends (?:Channel|Call|Server)Credentials\b/, 'the methods of credentials are private'],
]

/** These use the handle of Node.js' sockets, and work without it. */
const HANDLE_USERS = ['src/server/client-liveness.ts', 'src/server/resp/direct-io.ts']
/** No public option of grpc-js leaves out the server name. A test of real handshakes shows if this member changes. */
const CONNECTOR_USER = 'src/client/session/server-name.ts'
/** No public call says which immediate runs first. A test with a large heap shows if this field changes. */
const IMMEDIATE_USER = 'src/system/garbage-collector.ts'

export function privateApi({ path, text }: { path: string; text: string }): string[] {
  if (!/\.tsx?$/.test(path) || path.startsWith('src/gen/')) return []
  return text.split('\n').flatMap((line, i) => {
    if (/^\s*(?:\/\/|\/?\*)/.test(line)) return []
    if (/\b_handle\b/.test(line) && !HANDLE_USERS.includes(path))
      return [`${path}:${i + 1}: the handle of a socket is private`]
    let rest = line
    if (path === CONNECTOR_USER) rest = line.replace('._createSecureConnector', '')
    if (path === IMMEDIATE_USER) rest = line.replace('._idlePrev', '')
    return RULES.filter(([bad]) => bad.test(rest)).map(([, why]) => `${path}:${i + 1}: ${why}`)
  })
}
