'use strict';
// Makes a Debian package whose programs stand where those of drbd-utils do: node scripts/make-deb.cjs [FOLDER]
const path = require('node:path');
const { spawnSync } = require('node:child_process');
const { addCommonFiles, text, tree, write } = require('./package-files.cjs');
const { description } = require('../package.json');
const version = require('./version.cjs').builtVersion();

/** The package has koffi's library for the processor on which it is made. Debian's names, where they are not Node's. */
const DEBIAN_NAMES = { x64: 'amd64', ia32: 'i386', arm: 'armhf', ppc64: 'ppc64el' };
const architecture = DEBIAN_NAMES[process.arch] ?? process.arch;

function addControl() {
  const diverted = text('packaging/debian/diverted').trimEnd();
  for (const name of ['preinst', 'postinst', 'prerm', 'postrm'])
    write(`DEBIAN/${name}`, text(`packaging/debian/${name}`).replace('@DIVERTED@', diverted), 0o755);
  write('DEBIAN/conffiles', '/etc/needrestart/restart.d/drbdd.service\n');
  const fields = {
    Package: 'udrbd',
    Version: version,
    Architecture: architecture,
    Section: 'admin',
    Priority: 'optional',
    Maintainer: 'udrbd <root@localhost>',
    Depends: 'libc6 (>= 2.28), libatomic1, libstdc++6, libzstd1, liblz4-1, liblzma5, util-linux, mount',
    Recommends: 'drbd-utils, kmod',
    // LINBIT's has the same files, and does not pair with ours: nobody shall be switched without being asked.
    Conflicts: 'drbd-proxy',
    Description: `${description}\n Its tools stand in place of those of drbd-utils, whose other programs and scripts run on them.`,
  };
  write(
    'DEBIAN/control',
    Object.entries(fields)
      .map(([name, value]) => `${name}: ${value}\n`)
      .join(''),
  );
}

const folder = path.resolve(process.argv[2] ?? '.');
addCommonFiles('vendor-completions');
addControl();
// xz takes minutes for Node.
const made = spawnSync('dpkg-deb', ['--root-owner-group', '-Zzstd', '-z9', '--build', tree, folder], {
  encoding: 'utf8',
});
if (made.status !== 0) throw new Error(`dpkg-deb: ${made.error ?? made.stderr}`);
process.stdout.write(`${path.join(folder, `udrbd_${version}_${architecture}.deb`)}\n`);
