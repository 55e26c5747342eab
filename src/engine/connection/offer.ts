import { FEATURE, PROTOCOL_84_MAX, type ProtocolOffer } from '../../wire/features';
import { OFFER } from '../capabilities';
import { type Connection } from '../model/objects';

const FEATURES_84 = FEATURE.TRIM | FEATURE.THIN_RESYNC | FEATURE.WSAME | FEATURE.WZEROES;

/** The features of the last DRBD release with this protocol. */
const featuresOf = (protocol: number): number =>
  protocol > PROTOCOL_84_MAX ? OFFER.features : protocol === PROTOCOL_84_MAX ? FEATURES_84 : 0;

/**
 * A resync without replication saves bandwidth on a long link, so it is offered under protocol A. Not with a third node: the target would
 * have to agree with several peers on when replication resumes.
 */
export function offerTo({ options, peerDevices, resource }: Connection): ProtocolOffer {
  const { protocolMax } = resource.host.settings;
  if (protocolMax !== undefined)
    return { ...OFFER, protocolMax, features: OFFER.features & featuresOf(protocolMax) };
  const isWanted = peerDevices.some((peerDevice) => peerDevice.options.resyncWithoutReplication);
  if (!isWanted || options.protocol !== 'A' || resource.connections.length > 1) return OFFER;
  return { ...OFFER, features: OFFER.features | FEATURE.RESYNC_WITHOUT_REPLICATION };
}
