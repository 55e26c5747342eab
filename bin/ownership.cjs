'use strict';
// Who may have written what we are about to use: code, caches, pipes, locks and run directories count only if they belong
// to this user or root, nobody else can write to them, and the same holds for each folder above. Plain JavaScript, for
// bin/start.cjs asks before anything is loaded. The launchers' part of it is in ownership.sh.
const fs = require('node:fs');
const path = require('node:path');

const STICKY = 0o1000;
const OTHERS = 0o002;
const GROUP = 0o020;
const OTHERS_ENTER = 0o011;
/** As many as the kernel follows. */
const MOST_LINKS = 40;

/** Root, and who owns the root folder: in a user namespace it is shown as somebody else's. */
function isRoot(/** @type {number} */ uid) {
  return uid === 0 || uid === fs.lstatSync('/').uid;
}

/** By group; most files are written to by their owner alone, so hardly anybody asks. */
const privateGroups = /** @type {Map<number, boolean>} */ (new Map());
/** Whether a group is that of one user alone, as most systems make one with each user: of his name, and without others. */
function isPrivate(/** @type {number} */ gid, /** @type {number} */ uid) {
  if (!privateGroups.has(gid)) {
    const entry = fs
      .readFileSync('/etc/group', 'latin1')
      .split('\n')
      .map((line) => line.split(':'))
      .find(([, , number]) => Number(number) === gid);
    const [name, , , members = ''] = entry ?? [];
    // Users and groups of a network have no entry here.
    const isOwn = entry === undefined ? gid === uid : name === nameOf(uid) && ['', name].includes(members);
    privateGroups.set(gid, isOwn);
  }
  return privateGroups.get(gid);
}
function nameOf(/** @type {number} */ uid) {
  const lines = fs.readFileSync('/etc/passwd', 'latin1').split('\n');
  return lines.map((line) => line.split(':')).find(([, , number]) => Number(number) === uid)?.[0];
}

/** @param {fs.Stats} stat */
function othersWrite({ uid, gid, mode }) {
  return (mode & OTHERS) !== 0 || ((mode & GROUP) !== 0 && (uid === 0 || !isPrivate(gid, uid)));
}

/** @type {(name: string, stat: fs.Stats, isAbove: boolean, isHidden: boolean, trusted?: number) => string | undefined} */
function faultOf(name, stat, isAbove, isHidden, trusted) {
  if (![process.geteuid?.(), trusted].includes(stat.uid) && !isRoot(stat.uid))
    return `${name} belongs to user ${stat.uid}`;
  if (stat.isSymbolicLink() || !othersWrite(stat)) return undefined;
  // Others cannot reach it, because they may not enter a folder above it.
  if (isAbove && isHidden) return undefined;
  // Others may add something there, but not replace what is ours.
  if (isAbove && (stat.mode & STICKY) !== 0 && isRoot(stat.uid)) return undefined;
  return `others may write to ${name} (mode ${(stat.mode & 0o7777).toString(8)})`;
}

/**
 * Why `file` may not be used, and undefined if it may. What does not exist is nobody's: it can be made if there is nothing
 * to say against the folders above. Throws what the system says of a folder that cannot be looked at. `trusted`: one more
 * user whose files count.
 * @type {(file: string, trusted?: number) => string | undefined}
 */
exports.whyNotOurs = function (file, trusted) {
  let parts = path.resolve(file).split('/').slice(1);
  let folder = '';
  let isHidden = false;
  for (let links = 0; parts.length > 0;) {
    const [name, ...rest] = parts;
    const place = `${folder}/${name}`;
    const stat = fs.lstatSync(place, { throwIfNoEntry: false });
    if (stat === undefined) return undefined;
    const fault = faultOf(place, stat, rest.length > 0, isHidden, trusted);
    if (fault !== undefined) return fault;
    if (stat.isSymbolicLink()) {
      if (++links > MOST_LINKS) return `${file} has too many symbolic links`;
      parts = path
        .resolve(folder || '/', fs.readlinkSync(place), ...rest)
        .split('/')
        .slice(1);
      folder = '';
      isHidden = false;
    } else {
      parts = rest;
      folder = place;
      isHidden ||= (stat.mode & OTHERS_ENTER) === 0;
    }
  }
  return undefined;
};

/** Whether `file` is there and may be used. */
exports.isOurs = function (/** @type {string} */ file) {
  try {
    return fs.existsSync(file) && exports.whyNotOurs(file) === undefined;
  } catch {
    return false;
  }
};
