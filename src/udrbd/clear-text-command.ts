/** `udrbd allow-clear-text`: before a peer goes back to a kernel module or to udrbd 0.2. */
import fs from 'node:fs';
import { Command, InvalidArgumentError } from 'commander';
import { encryptedPeerPaths } from '../host-files/votes/encrypted-peers';
import { votesFolderOf } from '../host-files/votes/vote-files';
import { say } from '../program/write-line';

function nodeId(text: string): number {
  if (!/^\d+$/.test(text) || Number(text) > 31) throw new InvalidArgumentError('A node-id is 0 to 31.');
  return Number(text);
}

export const clearTextCommand = (): Command =>
  new Command('allow-clear-text')
    .description('accept again a peer that cannot encrypt: a kernel module, or udrbd 0.2')
    .argument('<resource>', "a resource, a connection of drbd-proxy, or 'all'")
    .argument('[node-id]', 'of the peer; default: all peers', nodeId)
    .action((resource: string, peer: number | undefined) => {
      const folder = votesFolderOf(process.env);
      const files = encryptedPeerPaths(folder, resource === 'all' ? undefined : resource, peer);
      for (const file of files) fs.rmSync(file, { force: true });
      const { length } = files;
      say(
        1,
        length === 0
          ? `${folder} has no record that such a peer has encrypted. Nothing was changed.`
          : `${length === 1 ? 'One peer' : `${length} peers`} may connect in clear text now. A peer that encrypts again is recorded again.`,
      );
    });
