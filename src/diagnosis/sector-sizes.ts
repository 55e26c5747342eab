/** Hosts whose devices have different sector sizes: a fail-over may find a file system that it cannot mount. */
import { type Case, type Finding, ofVolume, peerName, Weight } from './finding';

export function sectorSizeFindings(subject: Case): readonly Finding[] {
  const { host, facts, resource } = subject;
  return (facts?.volumes ?? []).flatMap(({ volume, otherSectorSizes = [] }) =>
    otherSectorSizes.map(({ peerNodeId, own, theirs }) => {
      const connection = resource.connections.find((each) => each.peerNodeId === peerNodeId);
      const peer = connection === undefined ? `node ${peerNodeId}` : peerName(connection);
      const [small, large] = own < theirs ? [host, peer] : [peer, host];
      const [least, most] = [Math.min(own, theirs), Math.max(own, theirs)];
      return {
        id: 'sector-size',
        weight: Weight.Degraded,
        title: `other sector size than ${peer}`,
        meaning: `The device${ofVolume(subject, volume)} has sectors of ${least} bytes on ${small}, and of ${most} on ${large}. It keeps the smaller size on ${small} because it already had data.`,
        data:
          `All data are replicated, but a file system or partition table made for sectors of ${least} bytes, such as XFS, cannot be used on ${large}. ` +
          `Try a fail-over. If it works, set 'block-size ${most}' in the disk section and run 'drbdadm down' and 'up' on ${small}. ` +
          `If not, give ${large} a disk with sectors of ${least} bytes, or make the file system anew with that block-size.`,
        steps: [],
      };
    }),
  );
}
