'use strict';
// For zlib.crc32c.
const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
if (major < 26 || (major === 26 && minor < 15)) {
  process.stderr.write(
    `udrbd needs Node 26.15 or newer, this is ${process.versions.node} (${process.execPath}).\n`,
  );
  process.exit(1);
}
