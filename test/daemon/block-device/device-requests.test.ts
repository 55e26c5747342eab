/** The engine's side of a block device: who opens it when, and what waits. */
import { type ExportedDevice, type Opener, type OpenWaiter } from '../../../src/engine/application-io';
import { DeviceRequests } from '../../../src/daemon/block-device/device-requests';
import { type Transfer, type TransferKind } from '../../../src/daemon/block-device/front-end';
import { type Holder } from '../../../src/daemon/block-device/holders';
import { InputQueue } from '../../../src/daemon/network/input-queue';

const EROFS = 30;
const EOPNOTSUPP = 95;
const soon = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Notes what is asked of it; opens and promotions are decided by the test. */
class ScriptedDevice implements ExportedDevice {
  readonly minor = 1;
  readonly resourceName = 'r0';
  readonly volume = 0;
  size = 1 << 20;
  readonly blockSize = 512;
  readonly said: string[] = [];
  pendingOpen: OpenWaiter | undefined;
  writable = false;
  decidePromotion: ((error: number) => void) | undefined;

  open(
    identity: { command: string; pid: number },
    write: boolean,
    nonBlocking: boolean,
    waiter: OpenWaiter,
  ): void {
    this.said.push(`open ${identity.command} ${write ? 'write' : 'read'}${nonBlocking ? ' ndelay' : ''}`);
    this.writable = write;
    this.pendingOpen = waiter;
  }
  opener(): Opener {
    const done = (text: string, waiter: { onIoDone(error: number): void }): void => {
      this.said.push(text);
      setImmediate(() => waiter.onIoDone(0));
    };
    const isWritable = (): boolean => this.writable;
    return {
      get writable() {
        return isWritable();
      },
      read: (offset, into, waiter) => done(`read ${offset}+${into.length}`, waiter),
      write: (offset, from, fua, waiter) =>
        done(`write ${offset}+${from.length}${fua ? ' fua' : ''}`, waiter),
      flush: (waiter) => done('flush', waiter),
      discard: (offset, length, waiter) => done(`discard ${offset}+${length}`, waiter),
      zeroOut: (offset, length, unmap, waiter) => done(`zero ${offset}+${length} ${unmap}`, waiter),
      findExtents: (_offset, length, _most, done) => done([{ length, isHole: false }]),
      becomeWriter: (waiter) => {
        this.said.push('becomeWriter');
        // As the engine does: it counts as a writer before it is decided.
        this.writable = true;
        this.decidePromotion = (error) => {
          this.writable = error === 0;
          waiter.onIoDone(error);
        };
      },
      close: () => this.said.push('close'),
    };
  }
}
function setUp(holders: readonly Holder[] = [], canDiscard = true, obstacle?: string) {
  const device = new ScriptedDevice();
  const queue = new InputQueue((error) => {
    throw error;
  });
  const owner = {
    refusesWrites: () => false,
    findHolders: (done: (found: readonly Holder[]) => void) => done(holders),
    canDiscard: () => canDiscard,
    obstacle: () => obstacle,
    flagSettled: () => undefined,
    onUseChanged: () => undefined,
    onRefused: () => undefined,
  };
  return { device, requests: new DeviceRequests(device, queue, owner) };
}
function transfer(kind: TransferKind, offset: number, length: number, answers: number[]): Transfer {
  const data = kind === 'read' || kind === 'write' ? Buffer.alloc(length) : undefined;
  return { kind, offset, length, data, answer: (error) => void answers.push(error) };
}
const holder = (command: string, write: boolean, nonBlocking = false): Holder => ({
  command,
  pid: 42,
  write,
  nonBlocking,
});

test('the first request opens the device for whoever has it open, and waits for that', async () => {
  const { device, requests } = setUp([holder('blkid', false, true), holder('mkfs.ext4', true)]);
  const answers: number[] = [];
  requests.transferNow(transfer('read', 0, 4096, answers));
  requests.transferNow(transfer('write', 4096, 512, answers));
  expect(device.said).toEqual(['open mkfs.ext4 write']);
  expect(requests.isQuiet).toBe(false);
  device.pendingOpen?.onOpened(device.opener());
  await soon();
  await soon();
  expect(device.said.slice(1)).toEqual(['read 0+4096', 'write 4096+512']);
  expect(answers).toEqual([0, 0]);
  expect(requests.isQuiet).toBe(true);
});

test('a reader that does not wait is opened so', () => {
  const { device, requests } = setUp([holder('blkid', false, true)]);
  requests.transferNow(transfer('read', 0, 512, []));
  expect(device.said).toEqual(['open blkid read ndelay']);
});

test('udev, which the engine refuses, does not stand for others who read at the same time', () => {
  const { device, requests } = setUp([holder('(udev-worker)', false), holder('dd', false)]);
  requests.transferNow(transfer('read', 0, 512, []));
  expect(device.said).toEqual(['open dd read']);
});

test('a refused open fails what waits for it, and the next request tries again without waiting', () => {
  const { device, requests } = setUp([holder('dd', false)]);
  const answers: number[] = [];
  requests.transferNow(transfer('write', 0, 512, answers));
  requests.transferNow(transfer('read', 0, 512, answers));
  device.pendingOpen?.onOpenFailed(EROFS);
  expect(answers).toEqual([EROFS, EROFS]);
  requests.transferNow(transfer('read', 0, 512, answers));
  expect(device.said).toEqual(['open dd write', 'open dd read ndelay']);
});

test('what the page cache writes back while the resource cannot be promoted fails at once', () => {
  const { device, requests } = setUp([], true, 'beta is Primary');
  const answers: number[] = [];
  requests.transferNow(transfer('write', 0, 512, answers));
  expect([answers, device.said]).toEqual([[EROFS], []]);
});

test('writes wait while a reader becomes a writer; a refusal fails them and not the reads', async () => {
  const { device, requests } = setUp([holder('cat', false)]);
  const answers: number[] = [];
  const reads: number[] = [];
  requests.transferNow(transfer('read', 0, 512, reads));
  device.pendingOpen?.onOpened(device.opener());
  requests.transferNow(transfer('write', 0, 512, answers));
  requests.transferNow(transfer('write', 512, 512, answers));
  requests.transferNow(transfer('read', 1024, 512, reads));
  expect(device.said).toEqual(['open cat read', 'read 0+512', 'becomeWriter']);
  device.decidePromotion?.(EROFS);
  await soon();
  await soon();
  expect(answers).toEqual([EROFS, EROFS]);
  expect(reads).toEqual([0, 0]);
  // The state has changed.
  requests.forgetRefusals();
  requests.transferNow(transfer('write', 0, 512, answers));
  device.decidePromotion?.(0);
  await soon();
  expect(device.said.slice(-2)).toEqual(['becomeWriter', 'write 0+512']);
});

test.each([true, false])(
  'FUA, zeroing and discards pass as they are (the disk discards: %s)',
  async (canDiscard) => {
    const { device, requests } = setUp([holder('mkfs', true)], canDiscard);
    const answers: number[] = [];
    requests.transferNow({ ...transfer('write', 0, 512, answers), fua: true });
    device.pendingOpen?.onOpened(device.opener());
    requests.transferNow(transfer('unmap', 4096, 4096, answers));
    requests.transferNow(transfer('discard', 8192, 4096, answers));
    await soon();
    expect(device.said.slice(1)).toEqual([
      'write 0+512 fua',
      'zero 4096+4096 true',
      ...(canDiscard ? ['discard 8192+4096'] : []),
    ]);
    expect(answers.toSorted()).toEqual([0, 0, canDiscard ? 0 : EOPNOTSUPP]);
  },
);

test('holes are punched as zeroes where the disk discards, and refused elsewhere; zeroes always work', async () => {
  for (const canDiscard of [true, false]) {
    const { device, requests } = setUp([holder('fstrim', true)], canDiscard);
    const answers: number[] = [];
    requests.transferNow(transfer('zero', 0, 4096, answers));
    device.pendingOpen?.onOpened(device.opener());
    requests.transferNow(transfer('punch', 4096, 8192, answers));
    await soon();
    await soon();
    expect(device.said.slice(1)).toEqual([
      'zero 0+4096 false',
      ...(canDiscard ? ['zero 4096+8192 true'] : []),
    ]);
    expect([...answers].sort()).toEqual(canDiscard ? [0, 0] : [0, EOPNOTSUPP]);
  }
});

test('what is not aligned or beyond the end is refused; a device that is gone answers nothing but errors', () => {
  const { device, requests } = setUp();
  const answers: number[] = [];
  requests.transferNow(transfer('read', 100, 512, answers));
  requests.transferNow(transfer('write', device.size, 512, answers));
  requests.transferNow(transfer('write', 0, 512, answers));
  requests.end();
  requests.transferNow(transfer('flush', 0, 0, answers));
  expect(answers).toEqual([22, 5, 5, 5]);
  device.pendingOpen?.onOpened(device.opener());
  expect(requests.isOpen).toBe(false);
});
