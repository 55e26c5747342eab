/** A two-phase commit that another node coordinates: who has asked, who has answered, and what our answer is (engine.md 7.3). */
import { ConnectionState } from '../../control/contract/states';
import { NO_VOLUME } from '../../wire/features';
import { type PacketOf } from '../../wire/packets';
import { NO_NODES } from '../node-mask';
import { type Connection, type Resource } from '../objects';
import { type TimerHandle } from '../ports';
import { changedField, type ChangeWord, inReceiversView } from './change-words';
import { type RemoteEdit } from './remote-edit';
import { anyVote, type ClusterOutcome, emptyOutcome, type Vote, type Votes } from './twopc-state';

export type Prepare = PacketOf<'P_TWOPC_PREPARE'>;
export type PrepareResize = PacketOf<'P_TWOPC_PREP_RSZ'>;
export type Verdict = PacketOf<'P_TWOPC_COMMIT'> | PacketOf<'P_TWOPC_ABORT'>;
export type Reply = PacketOf<'P_TWOPC_YES'> | PacketOf<'P_TWOPC_NO'> | PacketOf<'P_TWOPC_RETRY'>;
export type ReplyType = Reply['type'];

export class RemoteTransaction {
  readonly votes: Votes = new Map();
  readonly parents: Connection[] = [];
  readonly outcome: ClusterOutcome;
  readonly word: ChangeWord;
  timer: TimerHandle | undefined;
  /** Our own answer to the change; undefined while it is being found. */
  own: Vote = 'pending';
  answered: ReplyType | undefined;
  edit: RemoteEdit;
  isConnect: boolean;

  constructor(
    readonly resource: Resource,
    readonly packet: Prepare,
    parent: Connection,
    /** The direct, concerned connection to the initiator; undefined: far away. */
    readonly affected: Connection | undefined,
    /** A size is agreed on: `packet` then changes nothing. */
    readonly resize?: PrepareResize,
  ) {
    this.parents.push(parent);
    this.word = inReceiversView(packet);
    this.outcome = emptyOutcome(NO_NODES);
    this.isConnect =
      changedField(packet, 'conn') === ConnectionState.Connected && packet.volume === NO_VOLUME;
    this.edit = { resource, packet, word: this.word, affected, isConnect: this.isConnect };
  }

  /** Everybody below has answered, and for a connect aimed at us the handshake is through. */
  get ready(): boolean {
    if (this.own === 'pending') return false;
    if (this.own === 'retry' || anyVote(this.votes, 'retry')) return true;
    if (this.isConnect && this.affected !== undefined && this.own === 'yes') {
      const { link } = this.affected;
      if (link.handshakeRetry || link.handshakeDisconnect || link.sizesError) return true;
      if (anyVote(this.votes, 'no')) return true;
      return link.handshakeReady && !anyVote(this.votes, 'pending');
    }
    return !anyVote(this.votes, 'pending');
  }
  get verdict(): ReplyType {
    const link = this.isConnect ? this.affected?.link : undefined;
    if (this.own === 'retry' || anyVote(this.votes, 'retry') || link?.handshakeRetry) return 'P_TWOPC_RETRY';
    if (this.own === 'no' || anyVote(this.votes, 'no')) return 'P_TWOPC_NO';
    return link?.handshakeDisconnect || link?.sizesError ? 'P_TWOPC_NO' : 'P_TWOPC_YES';
  }
}
