/** The empty two-phase commit, which finds out which nodes are reachable and whether a Primary writes without us (engine.md 6.4). */
import { ConnectionState } from '../../control/contract/states';
import { NO_VOLUME } from '../../wire/features';
import { EMPTY_CHANGE } from '../model/change-words';
import { type Connection, type Resource } from '../model/objects';
import { arePrimariesIncapable } from '../model/twopc-state';
import { wakeStateWaiters } from '../model/waiters';
import { hasNode } from '../node-mask';
import { noteFarPrimaries } from '../state/note-far-primaries';
import { changeState, refreshDerivedState } from '../state/transaction';
import { changeClusterWide } from './coordinator';
import { becomeUpToDate } from './remote-edit';

export function askCluster(resource: Resource, kind: 'lost-peer' | 'primary-resume'): void {
  changeClusterWide(
    resource,
    {
      kind: kind === 'lost-peer' ? 'empty' : 'primary-resume',
      options: { tag: kind, forceRecalc: resource.usesQuorum },
      volume: NO_VOLUME,
      target: undefined,
      edit: (phase, outcome) => {
        if (phase !== 'prepare') becomeUpToDate(resource);
        if (outcome !== undefined)
          noteFarPrimaries(resource, outcome.primaryNodes, arePrimariesIncapable(outcome));
      },
      word: () => EMPTY_CHANGE,
    },
    () => {
      if (kind === 'primary-resume') resume(resource);
      refreshDerivedState(resource, kind);
      wakeStateWaiters(resource);
    },
  );
  refreshDerivedState(resource, kind);
}

function resume(resource: Resource): void {
  // Sanitize decides whether data are accessible: the disk that came back may have been lost again.
  changeState(resource, { tag: 'primary-resumed', hard: true, forceRecalc: true }, () => {
    resource.next.awaitsOutdating = false;
  });
}

/** *In commit.* A peer that disconnected in an orderly way causes no such two-phase commit. */
export function askAboutLostPeer(connection: Connection): void {
  const { resource } = connection;
  resource.host.ports.scheduler.soon({
    run: () => {
      const { cstate } = connection.now;
      const isAgreed = cstate === ConnectionState.Disconnecting || cstate === ConnectionState.TearDown;
      if (connection.link.expectsEnd || isAgreed) return;
      if (hasNode(resource.members, connection.peerNodeId)) askCluster(resource, 'lost-peer');
    },
  });
}
