// The forms that options with free text must have.

/** A pattern, and the same in words, which follow "must be". */
export type TextPattern = readonly [pattern: RegExp, words: string]

export const CLUSTER_NAME: TextPattern = [
  /^[a-z0-9][a-z0-9._-]{0,62}$/,
  'up to 63 lowercase letters, digits, dots, hyphens and underscores, beginning with a letter or digit, such as my-cluster',
]
export const SENTINEL_NAME: TextPattern = [
  /^[!-~]{1,128}$/,
  '1 to 128 ASCII characters without spaces',
]
export const NODE_ID: TextPattern = [
  /^n[1-9][0-9]{0,3}$/,
  'a lowercase n and a number from 1 to 9999, such as n1',
]
export const HOST_LABEL: TextPattern = [
  /^[\x21-\x7e]{0,128}$/,
  'up to 128 ASCII characters without spaces',
]
export const HTTP_URL: TextPattern = [
  /^https?:\/\/(?:[\w.-]+|\[[\da-f:]+\])(?::\d{1,5})?(?:\/[\w./-]*)?$/,
  'an http or https URL without a login or query, such as http://collector:4318',
]
