'use strict';
// The manual's pictures, from what the commands print in a lab: node scripts/make-pictures.cjs
const { execFileSync } = require('node:child_process');
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const { partsPicture } = require('./parts-picture.cjs');
const { terminalPicture } = require('./terminal-picture.cjs');

const root = path.dirname(__dirname);
const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-pictures-'));
const env = {
  PATH: `${root}/bin:${process.env.PATH}`,
  HOME: folder,
  TERM: 'xterm-256color',
  SHELL: '/bin/sh',
  UDRBD_LAB: path.join(folder, 'lab'),
};
const run = (program, ...words) => execFileSync(program, words, { cwd: folder, env, encoding: 'utf8' });
const lab = (...words) => run('udrbd', 'lab', ...words);
const save = (name, svg) => fs.writeFileSync(path.join(root, 'docs/pictures', name), svg);

/** Types a command on a terminal, on a host of the lab or beside it. */
function typed(host, command) {
  const onTerminal = ['script', '-qec', command, '/dev/null'];
  const output = host === undefined ? run(...onTerminal) : lab('exec', host, '--', ...onTerminal);
  return { prompt: `${host ?? ''}$`, command, output: output.trimEnd() };
}

function failOver() {
  const steps = [
    typed('alpha', 'head -c 1M /dev/urandom >orders && sha1sum <orders'),
    typed('alpha', 'nbdcopy --flush orders "$UDRBD_DEVICE"'),
    typed(undefined, 'udrbd lab power-off alpha'),
  ];
  for (const host of ['beta', 'gamma']) lab('wait', '--for', `${host}.alpha.connection=Connecting`);
  lab('wait', '--for', 'beta.disk=UpToDate', '--for', 'gamma.disk=UpToDate');
  return [
    ...steps,
    typed('beta', 'drbdadm primary r0'),
    typed('beta', 'drbdadm status'),
    typed('beta', 'nbdcopy "$UDRBD_DEVICE" - | head -c 1M | sha1sum'),
  ];
}

try {
  lab('up', '--hosts', '3', '--size', '16M', '--option', 'quorum=majority');
  lab('exec', 'alpha', '--', 'drbdadm', 'primary', 'r0');
  save('parts.svg', partsPicture(JSON.parse(lab('status', '--json'))));
  save('fail-over.svg', terminalPicture('The Primary loses power, and a peer takes over', failOver()));
  const why = typed('beta', 'drbdadm why r0');
  // The list of past events is long, and says little here.
  const output = why.output.replace(/\s*\n.*How it came about[^]*/, '\n...');
  save('why.svg', terminalPicture('What is wrong, and what helps', [{ ...why, output }]));
} finally {
  lab('down');
  fs.rmSync(folder, { recursive: true });
}
