'use strict';
// The Node that a package carries: the one that runs this script, with its licence.
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const { execFileSync } = require('node:child_process');

/** Some installations of Node lack it. npm's package of the same release has it. */
function fetchLicence() {
  const name = `node-linux-${process.arch}@${process.versions.node}`;
  const kept = path.join(__dirname, '../node_modules/.cache', `${name}.LICENSE`);
  if (fs.existsSync(kept)) return fs.readFileSync(kept);
  using work = fs.mkdtempDisposableSync(path.join(os.tmpdir(), 'udrbd-node-'));
  const options = { cwd: work.path, maxBuffer: 1 << 24 };
  const archive = String(execFileSync('npm', ['pack', '--loglevel=error', name], options)).trim();
  const text = execFileSync('tar', ['-xzOf', archive, 'package/LICENSE'], options);
  fs.mkdirSync(path.dirname(kept), { recursive: true });
  fs.writeFileSync(`${kept}.${process.pid}`, text);
  fs.renameSync(`${kept}.${process.pid}`, kept);
  return text;
}

/** Into `runtime` below `folder`, where bin/run-node.sh looks for it. */
function addNode(folder) {
  if (
    Object.entries(process.config.variables).some(
      ([name, value]) => /^node_shared/.test(name) && value === true,
    )
  )
    throw new Error(
      `${process.execPath} needs libraries of this distribution. Pack with an official build of Node.`,
    );
  const runtime = path.join(folder, 'runtime');
  fs.mkdirSync(runtime, { recursive: true });
  fs.copyFileSync(process.execPath, path.join(runtime, 'node'));
  const beside = path.join(process.execPath, '../../LICENSE');
  const isNodes = fs.existsSync(beside) && fs.readFileSync(beside, 'utf8').startsWith('Node.js is licensed');
  fs.writeFileSync(path.join(runtime, 'LICENSE'), isNodes ? fs.readFileSync(beside) : fetchLicence());
  return runtime;
}

module.exports = { addNode };
