// The path that a public address gives the Go module. test/release installs a whole release.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { goModulePath, withImportsOf } from '../../../scripts/release/go-module.ts'

test('the Go module gets a path below the address, in each usual spelling', () => {
  for (const address of [
    'example.org/Acme/queue',
    'example.org/Acme/queue/',
    'https://example.org/Acme/queue',
    'https://example.org/Acme/queue.git',
  ])
    assert.equal(goModulePath(address), 'example.org/Acme/queue/go/slotcast', address)
  assert.equal(goModulePath('example.org'), 'example.org/go/slotcast')
})

test('an address that Go could not download from is refused', () => {
  for (const address of [
    '',
    'acme/queue',
    'Example.org/queue',
    'example.org:8443/queue',
    'example.org/../queue',
    'example.org//queue',
    'example.org/a b',
    'git@example.org:acme/queue.git',
  ])
    assert.throws(() => goModulePath(address), /must be HOST or HOST\/PATH/, address)
})

test('only the imports of the module itself get the new path', () => {
  const source = (path: string): string => `package tracing

import "${path}/internal/testjob"

import (
	"slotcaster"

	"${path}"
	wire "${path}/internal/pb"
)

var schemes = []string{
	"slotcast",
}
`
  const path = 'example.org/go/slotcast'
  assert.equal(withImportsOf(path, source('slotcast')), source(path))
})
