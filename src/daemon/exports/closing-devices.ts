/**
 * Closing a device takes until its writes are done, acknowledgements of peers included. Whoever closes a kernel's device
 * waits for that in close(2), and the next command finds it closed. An NBD client has gone by then, so the command waits.
 */
import { type ControlRequest } from '../../contract/requests';
import { type Host } from '../../engine/host';
import { type Device } from '../../engine/model/objects';

/** Milliseconds: a peer that does not answer is given up before. */
const PATIENCE = 15_000;
const PAUSE = 5;

/** The devices that nobody may have open for this request. */
function devicesOf(host: Host, request: ControlRequest): readonly Device[] {
  switch (request.command) {
    case 'secondary':
      return request.force ? [] : (host.resources.get(request.resource)?.devices ?? []);
    case 'down':
      return host.resources.get(request.resource)?.devices ?? [];
    case 'detach':
    case 'del-minor': {
      const device = host.minors.get(request.minor);
      return device === undefined ? [] : [device];
    }
    default:
      return [];
  }
}

/** Nobody has come since the last one went. */
const isClosing = ({ openCount, io }: Device): boolean => io.lastIsClosing && openCount === 1;

/** Calls `go` when nobody is just closing a device that the request wants closed; after a while in any case. */
export function afterClosing(host: Host, request: ControlRequest, go: () => void): void {
  if (!devicesOf(host, request).some(({ openCount }) => openCount > 0)) {
    go();
    return;
  }
  const deadline = performance.now() + PATIENCE;
  const look = (): void => {
    if (performance.now() < deadline && devicesOf(host, request).some(isClosing)) setTimeout(look, PAUSE);
    else go();
  };
  // What has come from clients together with the request is heard first: one may have been a goodbye.
  setImmediate(look);
}
