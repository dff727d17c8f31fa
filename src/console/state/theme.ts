// Light or dark: as the system is, unless the user has chosen.

import { Store } from './store.ts'

type Theme = 'light' | 'dark'

const ITEM = 'slotcast-theme'
const prefersDark = matchMedia('(prefers-color-scheme: dark)')
const ofSystem = (): Theme => (prefersDark.matches ? 'dark' : 'light')

export const theme = new Store<Theme>('light')

function apply(): void {
  const chosen = localStorage.getItem(ITEM)
  const shown = chosen === 'light' || chosen === 'dark' ? chosen : ofSystem()
  document.documentElement.style.colorScheme = shown
  theme.set(shown)
}

export function toggleTheme(): void {
  const other = theme.value === 'dark' ? 'light' : 'dark'
  if (other === ofSystem()) localStorage.removeItem(ITEM)
  else localStorage.setItem(ITEM, other)
  apply()
}

prefersDark.addEventListener('change', apply)
apply()
