'use strict';
// A reporter for jest. It names the files with skipped tests, which .ci/run then runs again with their programs.
const path = require('node:path');

module.exports = class {
  onRunComplete(_, { testResults }) {
    for (const { testFilePath, numPendingTests: skipped, numPassingTests: passed } of testResults)
      if (skipped > 0)
        console.error(
          `Incomplete: ${path.relative('.', testFilePath)}: ${skipped} skipped, ${passed} passed`,
        );
  }
};
