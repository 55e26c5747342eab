'use strict';
// A rule for the linter: decisions of the engine that only the named files and folders may make.
const path = require('node:path');

const OWNERS = [
  {
    files: ['src/engine/bitmap/', 'src/engine/out-of-sync/clear-bits.ts'],
    selector: 'CallExpression[callee.property.name=/^clear(Range|RangeWhereClear|Bits|All)$/]',
    message: 'Out-of-sync bits are cleared in out-of-sync/clear-bits.ts.',
  },
  {
    files: ['src/engine/state/raise-disk.ts'],
    selector: "AssignmentExpression[left.property.name='disk'] > .right[property.name=/^(UpToDate|pdsk)$/]",
    message: 'A disk becomes UpToDate by raiseDisk, which asks for the evidence.',
  },
  {
    files: ['src/engine/uuid/note-node-data.ts'],
    selector:
      'AssignmentExpression[left.property.name=/^(mayBeOnCurrent|lastDiskUuid|lostDiskUuid|followedUuid)$/]',
    message: "What is known of a node's data is written in uuid/note-node-data.ts.",
  },
  {
    files: ['src/engine/model/peer-uuids.ts', 'src/engine/send/announce.ts'],
    selector: "ImportSpecifier[imported.name='UUID_NOT_IN_SYNC']",
    message: 'A bitmap UUID of a peer is decoded by readBitmapUuid.',
  },
  {
    files: ['src/engine/capabilities.ts'],
    selector: "BinaryExpression[operator=/[<>]/][left.property.name='agreedProtocol']",
    message: 'Name what the protocol version allows in capabilities.ts.',
  },
];

function create(context) {
  const file = path.relative(path.dirname(__dirname), context.filename);
  const ofOthers = OWNERS.filter(({ files }) => !files.some((name) => file.startsWith(name)));
  return Object.fromEntries(
    ofOthers.map(({ selector, message }) => [selector, (node) => context.report({ node, message })]),
  );
}

module.exports = { meta: { name: 'engine' }, rules: { owners: { create } } };
