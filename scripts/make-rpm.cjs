'use strict';
// Makes an RPM for RHEL and its relatives: node scripts/make-rpm.cjs [FOLDER [RELEASE]]
const fs = require('node:fs');
const path = require('node:path');
const { spawnSync } = require('node:child_process');
const { addCommonFiles, text, tree, write } = require('./package-files.cjs');
const { description, license } = require('../package.json');
const version = require('./version.cjs').builtVersion();

const [folder = '.', release = '1'] = process.argv.slice(2);

/** Those outside the folders that the spec file names. */
function otherFiles() {
  return fs
    .readdirSync(tree, { recursive: true })
    .filter((name) => !/^(etc|usr\/lib\/(u?drbd|ocf)|usr\/share\/doc)\//.test(name))
    .filter((name) => !fs.lstatSync(path.join(tree, name)).isDirectory())
    .map((name) => `/${name}`);
}

function specFile() {
  const values = {
    VERSION: version,
    RELEASE: release,
    SUMMARY: description,
    LICENSE: license,
    PRERM: text('packaging/debian/prerm').replaceAll('deb-systemd-invoke', 'systemctl'),
    OTHER_FILES: otherFiles().join('\n'),
  };
  return text('packaging/rpm/udrbd.spec').replace(/@([A-Z_]+)@/g, (_, name) =>
    values[name].replaceAll('%', '%%'),
  );
}

addCommonFiles('site-functions');
// On Debian these come with drbd-utils.
write('etc/drbd.conf', 'include "drbd.d/*.res";\n');
fs.mkdirSync(path.join(tree, 'etc/drbd.d'));

const work = fs.mkdtempSync(`${tree}-rpmbuild-`);
try {
  fs.writeFileSync(`${work}/udrbd.spec`, specFile());
  const macros = [`_topdir ${work}`, '_rpmfilename %%{NVRA}.rpm'].flatMap((macro) => ['--define', macro]);
  const made = spawnSync('rpmbuild', ['-bb', ...macros, `${work}/udrbd.spec`], {
    encoding: 'utf8',
    env: { ...process.env, UDRBD_TREE: tree },
  });
  if (made.status !== 0) throw new Error(`rpmbuild: ${made.error ?? made.stderr}`);
  const [name] = fs.readdirSync(`${work}/RPMS`);
  fs.copyFileSync(`${work}/RPMS/${name}`, path.resolve(folder, name));
  process.stdout.write(`${path.resolve(folder, name)}\n`);
} finally {
  fs.rmSync(work, { recursive: true, force: true });
}
