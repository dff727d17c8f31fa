// The web console: the entry of the code that runs in a browser. docs/console.md describes it.

import { render } from 'preact'
import { App } from './shell/app.tsx'

render(<App />, document.body.appendChild(document.createElement('div')))
