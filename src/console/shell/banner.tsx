// Says on every page that its node does not answer, or that another node is down.

import { lostAt, overview, topology } from '../state/live.ts'
import { route } from '../state/route.ts'
import { useStore } from '../state/store.ts'
import { moment } from '../text/format.ts'

const LINKS_MAX = 5

/** @param node the one that served the page */
export function Banner({ node }: { node: string }) {
  const since = useStore(lostAt)
  const nodes = useStore(topology)?.nodes ?? []
  const down = useStore(overview).data?.nodes?.filter(({ up }) => !up) ?? []
  const { path } = useStore(route)
  if (since !== null) {
    const others = nodes.filter(({ name }) => name !== node).slice(0, LINKS_MAX)
    return (
      <div class="banner bad" role="alert">
        <b>{node} is not responding.</b> This page shows data from {moment(since)}, and will resume
        when the node is back.
        {others.map(other => (
          <a
            key={other.name}
            href={`${location.protocol}//${hostOf(other.admin)}/${location.hash}`}
          >
            Open it on {other.name}
          </a>
        ))}
      </div>
    )
  }
  // The overview says so in its verdict.
  if (down.length === 0 || path === '') return null
  return (
    <div class="banner warning" role="alert">
      <b>
        {down.map(each => each.node).join(', ')} {down.length === 1 ? 'is' : 'are'} down.
      </b>
      <a href="#/">See what to do</a>
    </div>
  )
}

function hostOf({ host, port }: { host: string; port: number }): string {
  return `${host.includes(':') ? `[${host}]` : host}:${port}`
}
