// Draws the `mermaid` blocks of a page. Mermaid is large, so only a page with a diagram loads it.

import { withBase } from 'vitepress'

let loading
let drawn = 0

function load() {
  return new Promise((onload, onerror) => {
    const src = withBase('/mermaid.min.js')
    document.head.append(Object.assign(document.createElement('script'), { src, onload, onerror }))
  })
}

export async function drawDiagrams(isDark) {
  for (const diagram of document.querySelectorAll('.diagram')) {
    const [source, picture] = diagram.children
    loading ??= load()
    await loading
    window.mermaid.initialize({ startOnLoad: false, theme: isDark ? 'dark' : 'neutral' })
    const { svg } = await window.mermaid.render(`diagram-${drawn++}`, source.textContent)
    picture.innerHTML = svg
  }
}
