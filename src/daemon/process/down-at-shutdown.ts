/**
 * A Primary refuses a peer's `down` that would cost it its quorum, and cluster managers try again until they give up. A machine that is
 * shut down leaves all the same, as if it had lost its power: the Primary's I/O then follows `on-no-quorum`.
 */
import { StateCode } from '../../contract/codes';
import { type ControlReply, type ControlRequest, type Down } from '../../contract/requests';
import { Role } from '../../contract/states';
import { type Host } from '../../engine/host';
import { type Parts } from '../restart/parts';

type Ask = (request: ControlRequest, respond: (reply: ControlReply) => void) => void;

export async function downWithoutPeers<Reply>(
  host: Host,
  resource: string,
  request: (request: ControlRequest) => Promise<Reply>,
): Promise<Reply> {
  for (const { peerNodeId } of [...(host.resources.get(resource)?.connections ?? [])])
    await request({ command: 'disconnect', resource, peerNodeId, force: true });
  return request({ command: 'down', resource });
}

export async function down(
  { host, log, supervisor }: Pick<Parts, 'host' | 'log' | 'supervisor'>,
  wanted: Down,
  ask: Ask,
): Promise<ControlReply> {
  const request = (one: ControlRequest): Promise<ControlReply> => new Promise((respond) => ask(one, respond));
  const reply = await request(wanted);
  const resource = host.resources.get(wanted.resource);
  if (reply.code !== StateCode.RefusedByPeer || resource?.now.role !== Role.Secondary) return reply;
  if (await supervisor.services.isShuttingDown().catch(() => false)) {
    log.write(
      'warning',
      `drbd ${wanted.resource}: a peer has refused 'down'; disconnecting by force, because the machine is shut down`,
    );
    return downWithoutPeers(host, wanted.resource, request);
  }
  const primary = resource.connections.find(({ now }) => now.peerRole === Role.Primary);
  if (primary === undefined || !resource.usesQuorum) return reply;
  const reason =
    `The Primary ${primary.name} needs this node for its quorum or its data. Bring back the missing nodes, or demote it. ` +
    "After 'disconnect --force', or at a shutdown, this node leaves all the same, and the Primary's I/O stops.\n";
  return { ...reply, infoTexts: [...reply.infoTexts, reason] };
}
