'use strict';
// The version of a build: MAJOR.MINOR of package.json, then the time of the last change to the sources, in UTC.
// So a later build sorts higher for dpkg, rpm and semver, also in a shallow clone or without git. Prints it when run.
const fs = require('node:fs');
const path = require('node:path');
const { spawnSync } = require('node:child_process');

const SOURCES = ['bin', 'docs', 'grammar', 'man', 'packaging', 'scripts', 'src'];

function git(root, ...words) {
  const { status, stdout } = spawnSync('git', words, { cwd: root, encoding: 'utf8' });
  return status === 0 ? stdout : undefined;
}

/** In milliseconds: of the last commit, and of the files that differ from it; without git, of all sources. */
function changeTimes(root) {
  const timeOf = (name) => {
    const status = fs.statSync(path.join(root, name), { throwIfNoEntry: false });
    return status?.isFile() ? status.mtimeMs : 0;
  };
  const committed = fs.existsSync(path.join(root, '.git')) && git(root, 'log', '-1', '--format=%ct');
  if (committed) {
    const changed = git(root, 'diff', '--name-only', '-z', 'HEAD') ?? '';
    return [parseInt(committed, 10) * 1000 || 0, ...changed.split('\0').map(timeOf)];
  }
  const below = (folder) =>
    fs.readdirSync(path.join(root, folder), { recursive: true }).map((name) => path.join(folder, name));
  const folders = SOURCES.filter((folder) => fs.existsSync(path.join(root, folder)));
  return ['package.json', ...folders.flatMap(below)].map(timeOf);
}

exports.versionOfSources = function (root = path.dirname(__dirname)) {
  // The image is built from a copy without git, and is told the version of its clone.
  if (process.env.IMAGE_VERSION) return process.env.IMAGE_VERSION;
  const [major, minor] = JSON.parse(fs.readFileSync(path.join(root, 'package.json'), 'utf8')).version.split(
    '.',
  );
  const time = new Date(Math.max(...changeTimes(root))).toISOString();
  return `${major}.${minor}.${time.slice(0, 19).replace(/\D/g, '')}`;
};

/** What the programs in dist/ print. A package of them takes this one. */
exports.builtVersion = () => fs.readFileSync(path.join(__dirname, '../dist/.built'), 'utf8');

if (require.main === module) process.stdout.write(`${exports.versionOfSources()}\n`);
