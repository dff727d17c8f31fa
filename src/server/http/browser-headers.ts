// Headers of every response, for browsers that show one as a page.
//
// Responses contain what clients stored. A browser must not run any of it, not show it in a frame of another website,
// and not tell others the address, which has keys in it.

const CONTENT_SECURITY_POLICY =
  "default-src 'none'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

/** For the page of the console alone: its own files and the API of this node, and no script made from text. */
export const CONSOLE_POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "connect-src 'self'",
  "require-trusted-types-for 'script'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ')

export const BROWSER_HEADERS: readonly (readonly [name: string, value: string])[] = [
  ['content-security-policy', CONTENT_SECURITY_POLICY],
  ['referrer-policy', 'no-referrer'],
  // Browsers must not guess the type of a body.
  ['x-content-type-options', 'nosniff'],
]
