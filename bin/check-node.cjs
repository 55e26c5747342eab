'use strict';
const OLDEST = 26;
if (Number.parseInt(process.versions.node, 10) < OLDEST) {
  process.stderr.write(
    `udrbd needs Node ${OLDEST} or newer, this is ${process.versions.node} (${process.execPath}).\n`,
  );
  process.exit(1);
}
