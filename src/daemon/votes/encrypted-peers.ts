/** The record of the peers that have encrypted. It is read for each handshake, so a command can clear it by removing the file. */
import { errorCode, errorText } from '../../program/system-error';
import { encryptedPeerFile, encryptedPeersFolder } from '../../host-files/votes/encrypted-peers';
import { inTime } from '../block-device/in-time';
import { type VoteFolder, voteFolder } from './vote-folder';

/** Milliseconds. The peer waits two seconds for our first packet. */
const PATIENCE = 1000;

type Peer = Parameters<typeof encryptedPeerFile>[1];

export class EncryptedPeerFiles {
  private readonly folder: VoteFolder;
  /** The last operation on each file. They keep their order, and a folder that hangs holds one thread for each at most. */
  private readonly last = new Map<string, Promise<unknown>>();

  constructor(
    votesFolder: string,
    private readonly warn: (text: string) => void,
  ) {
    this.folder = voteFolder(encryptedPeersFolder(votesFolder));
  }

  /** True also if the folder does not tell. */
  has(resource: string, peer: Peer): Promise<boolean> {
    return inTime(this.inTurn(resource, peer, this.exists), true, PATIENCE);
  }
  async add(resource: string, peer: Peer): Promise<void> {
    await this.inTurn(resource, peer, async (name) => {
      if (!(await this.exists(name))) await this.folder.replace(name, '');
    }).catch(this.report);
  }
  async remove(resource: string, peer: Peer): Promise<void> {
    const removed = this.inTurn(resource, peer, async (name) => {
      if (await this.exists(name)) await this.folder.remove(name);
    });
    await inTime(removed.catch(this.report), undefined, PATIENCE);
  }
  async rename(from: string, to: string, peer: Peer): Promise<void> {
    await ((await this.has(from, peer)) ? this.add(to, peer) : this.remove(to, peer));
    await this.remove(from, peer);
  }

  private readonly exists = (name: string): Promise<boolean> =>
    this.folder.read(name).then(
      (text) => text !== undefined,
      (error: unknown) => (errorCode(error) === 'ENOTDIR' ? false : Promise.reject(error)),
    );
  private inTurn<Result>(
    resource: string,
    peer: Peer,
    work: (name: string) => Promise<Result>,
  ): Promise<Result> {
    const name = encryptedPeerFile(resource, peer);
    const result = (this.last.get(name) ?? Promise.resolve()).then(() => work(name));
    const leave = (): void => void (this.last.get(name) === ended && this.last.delete(name));
    const ended: Promise<void> = result.then(leave, leave);
    this.last.set(name, ended);
    return result;
  }
  private readonly report = (error: unknown): void =>
    this.warn(`Cannot record in ${this.folder.path} which peers encrypt: ${errorText(error)}`);
}
