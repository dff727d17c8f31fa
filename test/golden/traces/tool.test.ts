// Runs the trace tool's own tests. Without them a mistake in the tool could let every trace pass.

import './tool/test/tool.test.mjs'
