'use strict';
const wanted = /** @type {const} */ ([20, 19]);
const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
if (major < wanted[0] || (major === wanted[0] && minor < wanted[1])) {
  process.stderr.write(
    `udrbd needs Node ${wanted.join('.')} or newer, this is ${process.versions.node} (${process.execPath}).\n`,
  );
  process.exit(1);
}
