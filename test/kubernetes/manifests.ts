// The plain manifests of a checkout, applied as its manual says.

import { cpSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { CPU_REQUEST, type Namespace } from './namespace.ts'
import { run } from './tool.ts'

export class Manifests {
  readonly #space: Namespace
  readonly #overlay: string
  /** The user's copy of cluster/kubernetes. */
  readonly folder: string

  constructor(space: Namespace) {
    this.#space = space
    this.#overlay = join(space.folder, 'manifests')
    this.folder = join(this.#overlay, 'kubernetes')
  }

  /** Takes the files of a checkout. The secrets that were made earlier stay. */
  async take(checkout: string, image: string): Promise<void> {
    const isShipped = (path: string): boolean => !path.endsWith('/secrets')
    cpSync(join(checkout, 'cluster/kubernetes'), this.folder, {
      recursive: true,
      filter: isShipped,
    })
    const secrets = join(this.folder, 'secrets')
    mkdirSync(secrets, { recursive: true })
    await run([join(checkout, 'cluster/make-secrets'), secrets])
    const changes = {
      '/spec/template/spec/containers/0/resources/requests/cpu': CPU_REQUEST,
      '/spec/volumeClaimTemplates/0/spec/storageClassName': this.#space.name,
    }
    const patch = Object.entries(changes).map(([path, value]) => ({ op: 'add', path, value }))
    const overlay = {
      resources: ['kubernetes'],
      images: [{ name: 'slotcast', newTag: image.split(':')[1] }],
      patches: [{ target: { kind: 'StatefulSet' }, patch: JSON.stringify(patch) }],
    }
    writeFileSync(join(this.#overlay, 'kustomization.yaml'), JSON.stringify(overlay))
  }

  async apply(): Promise<void> {
    await this.#space.kubectl('apply', '--kustomize', this.#overlay)
  }
}
