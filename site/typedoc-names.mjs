// A plugin of TypeDoc that names each module as a program imports it.

import { Converter } from 'typedoc'

const NAMES = {
  client: 'slotcast-client',
  'client/tracing': 'slotcast-client/tracing',
  'testing/cluster': 'slotcast/testing',
  'testing/container': 'slotcast/testcontainers',
}

export function load(app) {
  app.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
    for (const module of project.children) module.name = NAMES[module.name] ?? module.name
  })
}
