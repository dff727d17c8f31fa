// The bar at the top: navigation, search, and who looks at which node.

import type { Session } from '../../api/schemas/overview.ts'
import { lostAt, overview } from '../state/live.ts'
import { login, needsLogin } from '../state/request.ts'
import { go, route } from '../state/route.ts'
import { useStore } from '../state/store.ts'
import { toggleTheme } from '../state/theme.ts'
import { showKeys } from './keyboard.tsx'
import { NAVIGATION } from './pages.tsx'

export function Header({ session }: { session: Session }) {
  const [section] = useStore(route).path.split('/')
  const hasLogin = useStore(login) !== null
  const logOut = () => {
    needsLogin.set(true)
    login.set(null)
  }
  return (
    <header>
      <a class="brand" href="#/">
        <Health />
        Slotcast
      </a>
      <nav aria-label="Pages">
        {NAVIGATION.filter(({ needs }) => needs === undefined || session.may.includes(needs)).map(
          ({ path, title }) => (
            <a key={path} href={`#/${path}`} aria-current={path === section ? 'page' : undefined}>
              {title}
            </a>
          ),
        )}
      </nav>
      <Search />
      <div class="who">
        <span title={`Slotcast ${session.version}, cluster ${session.cluster}`}>
          {hasLogin ? `${session.user} on ${session.node}` : `on ${session.node}`}
        </span>
        <button type="button" class="quiet" aria-label="Light or dark" onClick={toggleTheme}>
          <svg width="14" height="14" viewBox="0 0 14 14" aria-hidden="true">
            <circle cx="7" cy="7" r="6" fill="none" stroke="currentColor" stroke-width="1.5" />
            <path d="M7 1a6 6 0 0 1 0 12z" fill="currentColor" />
          </svg>
        </button>
        <button type="button" class="quiet" aria-label="Keyboard shortcuts" onClick={showKeys}>
          ?
        </button>
        {hasLogin && (
          <button type="button" class="quiet" onClick={logOut}>
            Log out
          </button>
        )}
      </div>
    </header>
  )
}

/** The verdict as a dot, so that every page shows it. */
function Health() {
  const verdict = useStore(overview).data?.verdict
  const isKnown = useStore(lostAt) === null && verdict !== undefined
  return <span class={`dot ${isKnown ? verdict.level : 'plain'}`} title={verdict?.text} />
}

function Search() {
  const submit = (form: HTMLFormElement) => {
    go(`search?${new URLSearchParams({ match: String(new FormData(form).get('match')) })}`)
    form.reset()
    document.querySelector('main')?.focus()
  }
  return (
    <search>
      <form
        onSubmit={event => {
          event.preventDefault()
          submit(event.currentTarget)
        }}
      >
        <input
          name="match"
          aria-label="Find a key"
          placeholder="Find a key or job  ( / )"
          autocomplete="off"
        />
      </form>
    </search>
  )
}
