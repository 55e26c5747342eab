/** What the rest of the engine asks of this folder when the peer is DRBD 8.4 (protocols 86 to 101). */
import { UUID_FLAG } from '../../wire/uuids110';
import { type Drbd84Actions } from '../model/actions';
import { logLine } from '../model/object-log';
import { noteRefusal } from '../model/refusals';
import { noteStateCompared } from '../twopc/exchange';
import { sendInitialParameters, sendStateIfNews, sendUuidsIfNews } from './announce';
import { beginConnecting } from './connect';
import { awaitUuidOfPeer } from './diskless-primary';
import { limitOnConnect } from './limits';
import { resyncByDiskStates } from './offer-resync';
import { requestChange } from './request-change';
import { awaitSyncUuid, sendSyncUuid, storeSyncUuid } from './sync-uuid';

export const drbd84Actions: Drbd84Actions = {
  accepts: (connection) => {
    const limit = limitOnConnect(connection);
    if (limit === undefined) return true;
    logLine(connection, 'error', limit.text);
    noteRefusal(connection, { kind: 'drbd84', ...limit });
    return false;
  },
  beginConnecting,
  sendInitialParameters,
  sendUuids: (peerDevice, flags) => {
    if ((flags & UUID_FLAG.RESYNC) === 0n) return sendUuidsIfNews(peerDevice, flags);
    // With DRBD 9 this flag makes both sides compare.
    if ((flags & UUID_FLAG.DISKLESS_PRIMARY) === 0n) noteStateCompared(peerDevice);
    resyncByDiskStates(peerDevice);
  },
  sendState: sendStateIfNews,
  requestChange,
  awaitUuidOfPeer,
  storeSyncUuid,
  sendSyncUuid,
  awaitSyncUuid,
};
