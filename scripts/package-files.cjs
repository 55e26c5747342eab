'use strict';
// The files of a system package, the same for dpkg and rpm, in a temporary tree.
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const { spawnSync } = require('node:child_process');
const zlib = require('node:zlib');
const { addNode } = require('./own-node.cjs');
const root = path.dirname(__dirname);

const tree = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-package-'));
process.on('exit', () => fs.rmSync(tree, { recursive: true, force: true }));

const source = (name) => path.join(root, name);
const target = (name) => {
  const file = path.join(tree, name);
  fs.mkdirSync(path.dirname(file), { recursive: true });
  return file;
};
const write = (name, content, mode = 0o644) => {
  fs.writeFileSync(target(name), content);
  fs.chmodSync(target(name), mode);
};
const text = (name) => fs.readFileSync(source(name), 'utf8');
/** The sources name programs as npm installs them. */
const placed = (name) =>
  text(name).replace(/\/usr\/bin\/(drbdadm|drbdsetup|drbdmeta|drbdd|drbd-proxy)\b/g, '/usr/sbin/$1');
const names = (folder) => fs.readdirSync(source(folder));

/** The files of `npm pack` but the `unwanted`, and Node. Returns Node's folder. */
function addInstallation(folder, unwanted) {
  const packed = spawnSync('npm', ['pack', '--json', '--dry-run', '--ignore-scripts'], {
    cwd: root,
    encoding: 'utf8',
  });
  if (packed.status !== 0) throw new Error(`npm pack: ${packed.stderr}`);
  const [{ files }] = Object.values(JSON.parse(packed.stdout));
  for (const { path: name } of files)
    if (!unwanted.test(name)) fs.copyFileSync(source(name), target(`${folder}/${name}`));
  return addNode(path.join(tree, folder));
}

function addPrograms() {
  addInstallation('usr/lib/udrbd', /^(packaging|docs|man\/.*\.\d$|README|LICENSE|dist\/native\/.*\/musl_)/);
  for (const name of [
    'sbin/drbdadm',
    'sbin/drbdsetup',
    'sbin/drbdmeta',
    'sbin/drbdd',
    'sbin/drbd-proxy',
    'sbin/drbd-proxy-ctl',
    'bin/udrbd',
    // drbd-utils has its own in sbin, which comes first.
    'bin/drbdmon',
    'bin/with-proc-drbd',
  ])
    fs.symlinkSync(`../lib/udrbd/bin/${path.basename(name)}`, target(`usr/${name}`));
}

function addSystemFiles(zshFolder) {
  // A daemon without root is set up by hand (docs/install.md).
  const ofRoot = (name) => !name.includes('files');
  for (const name of names('packaging/systemd').filter(ofRoot))
    write(`usr/lib/systemd/system/${name}`, placed(`packaging/systemd/${name}`));
  for (const folder of ['modprobe.d', 'modules-load.d', 'tmpfiles.d'])
    for (const name of names(`packaging/${folder}`).filter(ofRoot))
      write(`usr/lib/${folder}/${name}`, placed(`packaging/${folder}/${name}`));
  write('usr/lib/ocf/resource.d/linbit/drbd', text('packaging/ocf/drbd'), 0o755);
  write('etc/needrestart/restart.d/drbdd.service', text('packaging/needrestart/drbdd.service'), 0o755);
  write('usr/lib/udev/rules.d/66-udrbd.rules', text('packaging/udev/66-udrbd.rules'));
  write('usr/lib/drbd/scripts/drbd-service-shim.sh', placed('packaging/drbd-service-shim.sh'), 0o755);
  for (const name of names('packaging/completions'))
    write(
      name.startsWith('_')
        ? `usr/share/zsh/${zshFolder}/${name}`
        : `usr/share/bash-completion/completions/${name}`,
      text(`packaging/completions/${name}`),
    );
}

/** The pages of docs/ lie directly in the package's folder, beside the README. */
const docPath = (name) =>
  `usr/share/doc/udrbd/${name === 'docs/README.md' ? 'manual.md' : name.replace(/^docs\//, '')}`;
const withMovedLinks = (name) =>
  text(name).replace(/\]\((?![a-z]+:)([^)#\s]+)/g, (_, link) => {
    const linked = docPath(path.join(path.dirname(name), link));
    return `](${path.relative(path.dirname(docPath(name)), linked)}`;
  });

function addDocumentation() {
  for (const name of names('man').filter((file) => /\.\d$/.test(file)))
    write(`usr/share/man/man${name.at(-1)}/${name}.gz`, zlib.gzipSync(text(`man/${name}`), { level: 9 }));
  const pages = fs.readdirSync(source('docs'), { recursive: true }).filter((file) => file.endsWith('.md'));
  for (const name of [
    'README.md',
    'CONTRIBUTING.md',
    'CHANGELOG.md',
    'packaging/README.md',
    ...pages.map((page) => `docs/${page}`),
  ])
    write(docPath(name), withMovedLinks(name));
  const pictures = names('docs/pictures').map((name) => `docs/pictures/${name}`);
  for (const name of [
    'packaging/drbd-alerts.yml',
    'packaging/grafana-dashboard.json',
    'grammar/options.json',
    ...pictures,
  ])
    write(docPath(name), fs.readFileSync(source(name)));
  write(
    'usr/share/doc/udrbd/copyright',
    `${text('LICENSE')}\n${text('dist/licenses.txt')}\nNode.js: see /usr/lib/udrbd/runtime/LICENSE\n`,
  );
}

/** `zshFolder`: where the distribution's zsh looks for completions. */
function addCommonFiles(zshFolder) {
  addPrograms();
  addSystemFiles(zshFolder);
  addDocumentation();
  fs.chmodSync(tree, 0o755);
}

module.exports = { addCommonFiles, addInstallation, text, tree, write };
