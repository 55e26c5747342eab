'use strict';
// Makes an archive that runs where it is unpacked: node scripts/make-tar.cjs [FOLDER]
const fs = require('node:fs');
const path = require('node:path');
const { execFileSync } = require('node:child_process');
const { addInstallation, tree } = require('./package-files.cjs');
const version = require('./version.cjs').builtVersion();

/** Node needs it, a minimal system has none, and a user without root cannot install it. */
function addLibatomic(runtime) {
  const run = (...words) => execFileSync(words[0], words.slice(1), { encoding: 'utf8' });
  const files = run('dpkg-query', '--listfiles', 'libatomic1').split('\n');
  fs.copyFileSync(
    files.find((file) => file.endsWith('/libatomic.so.1')),
    path.join(runtime, 'libatomic.so.1'),
  );
  fs.copyFileSync('/usr/share/doc/libatomic1/copyright', path.join(runtime, 'libatomic.LICENSE'));
  run('patchelf', '--set-rpath', '$ORIGIN', path.join(runtime, 'node'));
}

const name = `udrbd-${version}`;
const file = path.resolve(process.argv[2] ?? '.', `${name}-linux-${process.arch}.tar.gz`);
addLibatomic(addInstallation(name, /^dist\/native\/.*\/musl_/));
execFileSync('tar', ['--owner=0', '--group=0', '--mode=go=rX', '-czf', file, '-C', tree, name]);
process.stdout.write(`${file}\n`);
