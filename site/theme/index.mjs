// The default theme of VitePress, with tabs for the languages and with diagrams.

import { onContentUpdated, useData } from 'vitepress'
import DefaultTheme from 'vitepress/theme'
import { onMounted, watch } from 'vue'
import { drawDiagrams } from './diagrams.mjs'
import { onTabClick, showChoice } from './tabs.mjs'
import './style.css'

export const theme = {
  extends: DefaultTheme,
  setup() {
    const { isDark } = useData()
    const draw = () => drawDiagrams(isDark.value)
    onMounted(() => document.addEventListener('click', onTabClick))
    onContentUpdated(showChoice)
    onContentUpdated(draw)
    watch(isDark, draw)
  },
}
