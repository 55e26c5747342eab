/** Who is at the other end of a connection, for messages about who holds a device open. */
import fs from 'node:fs';
import { type OpenerIdentity } from '../../engine/application-io';
import { readIpAddress } from '../../system/socket-address';
import { type Accepted, peerProcessOf } from '../../system/sockets';

/** A local client that this daemon cannot see, as one in another pid namespace, is `nbd`. */
export function identityOf({ fd, from }: Accepted): OpenerIdentity {
  const remote = readIpAddress(from);
  if (remote !== undefined) return { command: `nbd client ${remote.host}:${remote.port}`, pid: 0 };
  try {
    const pid = peerProcessOf(fd);
    return { command: fs.readFileSync(`/proc/${pid}/comm`, 'utf8').trimEnd(), pid };
  } catch {
    return { command: 'nbd', pid: 0 };
  }
}
