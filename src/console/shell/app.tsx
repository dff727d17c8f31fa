// The login form, or the frame with the page that the address names.

import { useErrorBoundary, useLayoutEffect, useRef } from 'preact/hooks'
import type { Session } from '../../api/schemas/overview.ts'
import { closeDialog, Dialogs } from '../parts/dialog.tsx'
import { Empty, Loaded } from '../parts/layout.tsx'
import { Notice } from '../parts/notice.tsx'
import { followCluster, lostAt } from '../state/live.ts'
import { login, needsLogin } from '../state/request.ts'
import { useResource } from '../state/resource.ts'
import { route } from '../state/route.ts'
import { useStore } from '../state/store.ts'
import { Banner } from './banner.tsx'
import { Header } from './header.tsx'
import { onKey } from './keyboard.tsx'
import { Login } from './login.tsx'
import { pageOf } from './pages.tsx'

/** Rights change rarely. */
const SESSION_EVERY_MS = 30_000

export function App() {
  const header = useStore(login)
  // The key makes the next user begin without the data of the last.
  return useStore(needsLogin) ? <Login /> : <LoggedIn key={header} />
}

function LoggedIn() {
  const session = useResource('getSession', {}, { everyMs: SESSION_EVERY_MS })
  if (session.data !== null) return <Frame session={session.data} />
  return (
    <main>
      <Loaded of={session}>{() => null}</Loaded>
    </main>
  )
}

function Frame({ session }: { session: Session }) {
  const shown = useStore(route)
  const isOld = useStore(lostAt) !== null
  const main = useRef<HTMLElement>(null)
  useLayoutEffect(followCluster, [])
  useLayoutEffect(() => {
    document.addEventListener('keydown', onKey)
    return () => {
      document.removeEventListener('keydown', onKey)
      closeDialog()
    }
  }, [])
  useLayoutEffect(() => {
    scrollTo(0, 0)
    main.current?.focus({ preventScroll: true })
  }, [shown.path])
  return (
    <>
      <div class="top">
        <Header session={session} />
        <Banner node={session.node} />
      </div>
      <main ref={main} tabIndex={-1} class={isOld ? 'old' : ''}>
        <Page key={shown.path} session={session} />
      </main>
      <Dialogs />
      <Notice />
    </>
  )
}

function Page({ session }: { session: Session }) {
  const [error] = useErrorBoundary(reportError)
  const shown = useStore(route)
  if (error === undefined) return pageOf(shown, session)
  return (
    <Empty title="This page failed to load">
      If the node was upgraded, reload the page. {String(error)}
    </Empty>
  )
}
