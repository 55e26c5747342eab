/** Both nodes remember what `drbdadm verify` has found, until another verify finds it equal. So one follows a scrub that leaves no damage. */
import { setTimeout as pause } from 'node:timers/promises';
import { ControlClient } from '../channel/client';
import { isSuccess } from '../contract/codes';
import { ReplicationState } from '../contract/states';
import { peerName } from '../diagnosis/finding';
import { covering, endOf, type Range } from '../host-files/scrub/findings';
import { say } from '../program/write-line';
import { type Subject } from '../command/subject';
import { type VolumeReport } from './report';

/** Milliseconds. */
const LOOK = 100;

export async function settleVerify(
  { directory, resource: { name } }: Subject,
  report: VolumeReport,
): Promise<void> {
  const { volume, size, compared, damaged, repaired } = report;
  if (damaged.length > 0 || compared.length === 0) return;
  const { client } = await ControlClient.open(directory);
  const peers = async () => (await client.dump(name)).flatMap(({ connections }) => connections);
  const differs = async (peerNodeId: number): Promise<boolean> =>
    (await client.facts(name))
      .flatMap(({ volumes }) => volumes)
      .some((one) => one.volume === volume && one.differingNodes?.includes(peerNodeId) === true);
  const isVerifying = async (peerNodeId: number): Promise<boolean> =>
    (await peers())
      .flatMap((peer) => (peer.peerNodeId === peerNodeId ? peer.peerDevices : []))
      .some((one) => one.volume === volume && one.info.replication === ReplicationState.VerifyS);
  const verify = async (peerNodeId: number, range: Range): Promise<boolean> => {
    const sectors = { start: range.offset / 512, stop: endOf(range) / 512 };
    const { code } = await client.request({
      command: 'verify',
      resource: name,
      peerNodeId,
      volume,
      ...sectors,
    });
    return isSuccess(code);
  };
  for (const peer of (await peers()).filter((one) => compared.includes(peerName(one)))) {
    const { peerNodeId } = peer;
    // Likely places first: the whole volume may take hours.
    for (const range of [...covering(repaired, 8), { offset: 0, length: size }]) {
      if (!(await differs(peerNodeId))) break;
      if (range.length === size)
        say(2, `${name}: verifying with ${peerName(peer)}, to end what an earlier verify has found.`);
      if (!(await verify(peerNodeId, range))) break;
      while (await isVerifying(peerNodeId)) await pause(LOOK);
    }
  }
  client.close();
}
