// .ci/lint copies this file beside the packages that it imports. Paths are from the repository's root.
import js from '@eslint/js'
import globals from 'globals'

const page = 'node/internal/console/page/**'

export default [
  js.configs.recommended,
  { ignores: [page], languageOptions: { globals: globals.node } },
  // The console's tests have functions that run in the browser.
  { files: [page, 'test/console/**'], languageOptions: { globals: globals.browser } },
]
