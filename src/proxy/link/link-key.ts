/** The key that drbdadm has derived from the resource's shared secret, and the record that the far proxy has used it. */
import fs from 'node:fs';
import path from 'node:path';
import { errorText } from '../../program/system-error';
import { encryptedPeerFile, encryptedPeersFolder } from '../../host-files/votes/encrypted-peers';
import { votesFolderOf } from '../../host-files/votes/vote-files';
import { type ConnectionLog } from '../log';

export class LinkKey {
  private readonly record: string;

  constructor(
    private readonly name: string,
    private readonly log: ConnectionLog,
    public key: string | undefined,
  ) {
    this.record = path.join(
      encryptedPeersFolder(votesFolderOf(process.env)),
      encryptedPeerFile(name, 'proxy'),
    );
  }

  /** Why a far proxy without a key is turned away; undefined if it is not. */
  get whyNoClearText(): string | undefined {
    if (this.key === undefined || !fs.existsSync(this.record)) return undefined;
    return `it has encrypted before, and now has no shared-secret. To accept that: udrbd allow-clear-text ${this.name}`;
  }
  remember(): void {
    try {
      fs.mkdirSync(path.dirname(this.record), { recursive: true, mode: 0o700 });
      if (!fs.existsSync(this.record)) fs.writeFileSync(this.record, '', { flush: true });
    } catch (error) {
      this.log.complain(`cannot record in ${this.record} that the far proxy encrypts: ${errorText(error)}`);
    }
  }
}
