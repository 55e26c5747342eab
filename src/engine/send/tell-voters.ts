/** P_VOTERS: peers hear of our stored membership in the handshake, and whenever it or our wish changes. */
import { ReplicationState } from '../../contract/states';
import { ownDiskKnowsVote } from '../facts/data-trust';
import { wishedVoters } from '../facts/voters';
import { type Device, type PeerDevice } from '../model/objects';
import { fieldsOf, isNewReport, type VotersReport } from '../model/voters-report';
import { leaseTerm } from '../state/leases';

const ownReport = (device: Device): Omit<VotersReport, 'leaseTerm'> => ({
  membership: device.vote.storedMembership,
  wish: wishedVoters(device),
  matchesDisk: ownDiskKnowsVote(device),
  votedUuid: device.vote.uuid,
  usesQuorum: device.resource.usesQuorum,
});

export function sendVoters({ connection, device, session }: PeerDevice, ofDevice = ownReport(device)): void {
  const report = { ...ofDevice, leaseTerm: leaseTerm(connection) };
  const { toldVoters } = session;
  const isNews = toldVoters
    ? isNewReport(report, toldVoters)
    : report.usesQuorum || report.membership.origin !== 0n;
  if (!isNews || !connection.hasExtensions || connection.capabilities.speaks84) return;
  session.toldVoters = report;
  connection.link.sendData({ type: 'P_VOTERS', volume: device.vnr, ...fieldsOf(report) });
}

export function repeatVoters(peer: PeerDevice): void {
  peer.session.toldVoters = undefined;
  sendVoters(peer);
}

export function tellVoters(device: Device): void {
  const report = ownReport(device);
  for (const peer of device.peerDevices)
    if (peer.now.repl > ReplicationState.Off || peer.session.initialStateSent) sendVoters(peer, report);
}
