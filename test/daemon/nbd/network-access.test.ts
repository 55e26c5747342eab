/** NBD for other machines: who is let in, and TLS as the clients of libnbd and QEMU speak it. */
import { execFile } from 'node:child_process';
import fs from 'node:fs';
import net from 'node:net';
import os from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { InputQueue } from '../../../src/daemon/network/input-queue';
import { AllDevices } from '../../../src/daemon/nbd/device-directory';
import { NbdServer } from '../../../src/daemon/nbd/nbd-server';
import {
  isAllowed,
  type NetworkSettings,
  readNetworkSettings,
  warningOf,
  whyNotServed,
} from '../../../src/daemon/nbd/network-settings';
import { makeCertificates, revocationList } from '../../security/certificates';
import { until } from '../../until';
import { freePort, throwing } from '../port-waiters';
import { MemoryDevice } from './memory-device';
import { withPrograms } from '../../programs';

const MiB = 1024 * 1024;
const execute = promisify(execFile);
const withClients = withPrograms('nbdinfo', 'nbdcopy', 'qemu-img', 'openssl');

let folder: string;
const servers: NbdServer[] = [];
const refused: string[] = [];
beforeEach(() => {
  folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-nbd-tls-'));
  refused.length = 0;
});
afterEach(() => {
  for (const server of servers.splice(0)) server.close();
  fs.rmSync(folder, { recursive: true, force: true });
});
const at = (name: string): string => path.join(folder, name);

const settingsOf = (env: Record<string, string>): NetworkSettings => {
  const settings = readNetworkSettings({ UDRBD_NBD_LISTEN: '127.0.0.1:10809', ...env });
  if (settings === undefined) throw new Error('no settings');
  return settings;
};

/** The port, and the device that is served. */
async function serve(env: Record<string, string>): Promise<{ port: number; device: MemoryDevice }> {
  const queue = new InputQueue(throwing);
  const device = new MemoryDevice(queue, 8 * MiB);
  const { readOnly, allowed, tls } = settingsOf(env);
  const server = new NbdServer(queue, queue, new AllDevices(() => [device], readOnly), throwing);
  const port = await freePort('127.0.0.1');
  const onRefused = (client: string, reason: string): number => refused.push(`${client}: ${reason}`);
  server.listenTcp('127.0.0.1', port, { allowed, tls, onRefused });
  servers.push(server);
  await until('it listens', async () => {
    const socket = net.connect({ host: '127.0.0.1', port });
    const listens = await new Promise<boolean>((resolve) =>
      // The server has dealt with it when it greets or hangs up.
      socket
        .on('data', () => resolve(true))
        .on('end', () => resolve(true))
        .on('error', () => resolve(false)),
    );
    socket.destroy();
    return listens;
  });
  refused.length = 0;
  return { port, device };
}
async function run(program: string, ...args: string[]): Promise<string> {
  return (await execute(program, args, { timeout: 25_000 })).stdout;
}
const fails = (program: string, ...args: string[]): Promise<boolean> =>
  run(program, ...args).then(
    () => false,
    () => true,
  );

describe('settings', () => {
  test('addresses and networks of either family', () => {
    const settings = settingsOf({ UDRBD_NBD_ALLOW: '10.1.0.0/16, 192.0.2.7 2001:db8::/32' });
    const answers = [
      '10.1.2.3',
      '::ffff:10.1.2.3',
      '10.2.0.1',
      '192.0.2.7',
      '192.0.2.8',
      '2001:db8::1',
      '::1',
    ];
    expect(answers.map((address) => isAllowed(settings, address))).toEqual([
      ...[true, true, false, true, false, true, false],
    ]);
    expect(isAllowed(settingsOf({}), '198.51.100.1')).toBe(true);
    expect(isAllowed(settingsOf({ UDRBD_NBD_ALLOW: '' }), '198.51.100.1')).toBe(false);
  });

  test.each([
    [{ UDRBD_NBD_LISTEN: 'localhost' }, 'not HOST:PORT'],
    [{ UDRBD_NBD_ALLOW: '10.0.0.0/33' }, '10.0.0.0/33 is neither'],
    [{ UDRBD_NBD_ALLOW: 'example.org' }, 'example.org is neither'],
    [{ UDRBD_NBD_READ_ONLY: '1' }, 'neither yes nor no'],
    [{ UDRBD_NBD_TLS_PSK: '/nowhere' }, 'Cannot read /nowhere'],
    [{ UDRBD_NBD_TLS_PSK: '/a', UDRBD_NBD_TLS_CERTIFICATES: '/b' }, 'not both'],
  ])('%j is refused', (env, message) => {
    expect(() => settingsOf(env)).toThrow(message);
  });

  test('a key that everybody can read is refused, and one that is no key', () => {
    fs.writeFileSync(at('psk'), 'alice:00112233445566778899aabbccddeeff\n', { mode: 0o644 });
    expect(() => settingsOf({ UDRBD_NBD_TLS_PSK: at('psk') })).toThrow('chmod o-r');
    fs.chmodSync(at('psk'), 0o600);
    expect(warningOf(settingsOf({ UDRBD_NBD_TLS_PSK: at('psk') }))).toBeUndefined();
    fs.writeFileSync(at('psk'), 'alice:secret\n');
    expect(() => settingsOf({ UDRBD_NBD_TLS_PSK: at('psk') })).toThrow('psk:1 is not NAME:KEY');
  });

  test('certificates that are none are refused', () => {
    for (const name of ['server-cert.pem', 'server-key.pem', 'ca-cert.pem'])
      fs.writeFileSync(at(name), 'nothing', { mode: 0o600 });
    expect(() => settingsOf({ UDRBD_NBD_TLS_CERTIFICATES: folder })).toThrow('Cannot use the certificates');
  });

  test('who may do what without TLS is said', () => {
    expect(whyNotServed(settingsOf({ UDRBD_NBD_READ_ONLY: 'yes' }))).toContain('NBD is not served');
    expect(whyNotServed(settingsOf({ UDRBD_NBD_ALLOW: '::1' }))).toBeUndefined();
    expect(warningOf(settingsOf({ UDRBD_NBD_ALLOW: '::1', UDRBD_NBD_READ_ONLY: 'yes' }))).toContain(
      'lets any client in UDRBD_NBD_ALLOW read all devices',
    );
  });
});

withClients('an address that is not allowed gets no answer', async () => {
  const { port } = await serve({ UDRBD_NBD_ALLOW: '10.0.0.0/8' });
  expect(await fails('nbdinfo', '--size', `nbd://127.0.0.1:${port}/drbd7`)).toBe(true);
  expect(refused).toEqual(['127.0.0.1: its address is not allowed']);
});

withClients('read-only means every name', async () => {
  const { port } = await serve({ UDRBD_NBD_READ_ONLY: 'yes', UDRBD_NBD_ALLOW: '127.0.0.0/8' });
  const info = JSON.parse(await run('nbdinfo', '--json', `nbd://127.0.0.1:${port}/drbd7`));
  expect(info.exports[0]).toMatchObject({ is_read_only: true, 'export-size': 8 * MiB });
});

/** Copies random bytes there and back. */
async function copies(device: MemoryDevice, uri: string): Promise<void> {
  const data = Buffer.alloc(device.size, 0).map((_, index) => (index * 7919) >> 5);
  fs.writeFileSync(at('data'), data);
  await run('nbdcopy', '--flush', at('data'), uri);
  await run('nbdcopy', uri, at('back'));
  expect(fs.readFileSync(at('back')).equals(data)).toBe(true);
}

describe('pre-shared keys', () => {
  const KEY = '00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff';
  let env: Record<string, string>;
  beforeEach(() => {
    fs.writeFileSync(at('keys.psk'), `alice:${KEY}\n`, { mode: 0o600 });
    fs.writeFileSync(at('wrong.psk'), `alice:${KEY.replace('0011', '1100')}\n`, { mode: 0o600 });
    env = { UDRBD_NBD_TLS_PSK: at('keys.psk') };
  });

  withClients('libnbd', async () => {
    const { port, device } = await serve(env);
    const uri = (key: string): string => `nbds://alice@127.0.0.1:${port}/drbd7?tls-psk-file=${at(key)}`;
    expect(JSON.parse(await run('nbdinfo', '--json', uri('keys.psk')))).toMatchObject({ TLS: true });
    await copies(device, uri('keys.psk'));
    expect(await fails('nbdinfo', uri('wrong.psk'))).toBe(true);
    expect(await fails('nbdinfo', `nbd://127.0.0.1:${port}/drbd7`)).toBe(true);
    await until('it is logged', () => refused.length > 0);
  });

  withClients('QEMU', async () => {
    const { port } = await serve(env);
    const info = (file: string): string[] => [
      'info',
      '--object',
      `tls-creds-psk,id=t,endpoint=client,username=alice,dir=${path.dirname(file)}`,
      '--image-opts',
      `driver=nbd,host=127.0.0.1,port=${port},export=drbd7,tls-creds=t`,
    ];
    expect(await run('qemu-img', ...info(at('keys.psk')))).toContain('8 MiB');
    fs.mkdirSync(at('other'));
    fs.copyFileSync(at('wrong.psk'), at('other/keys.psk'));
    expect(await fails('qemu-img', ...info(at('other/keys.psk')))).toBe(true);
  });
});

describe('certificates', () => {
  /** A folder as nbdkit and QEMU want it, of an authority of its own. */
  function certificates(name: string): string {
    const names = ['DNS:localhost', 'IP:127.0.0.1'];
    makeCertificates(at(name), [
      { name: 'server', names, usage: ['serverAuth'] },
      { name: 'client', names, usage: ['clientAuth'] },
    ]);
    return at(name);
  }

  withClients('libnbd and QEMU, whose certificates the authority of the server has made', async () => {
    const [ours, theirs] = [certificates('ours'), certificates('theirs')];
    const { port, device } = await serve({ UDRBD_NBD_TLS_CERTIFICATES: ours });
    const uri = (folder: string): string => `nbds://localhost:${port}/drbd7?tls-certificates=${folder}`;
    await copies(device, uri(ours));
    const info = (folder: string): string[] => [
      ...['info', '--object', `tls-creds-x509,id=t,endpoint=client,dir=${folder}`, '--image-opts'],
      `driver=nbd,host=localhost,port=${port},export=drbd7,tls-creds=t`,
    ];
    expect(await run('qemu-img', ...info(ours))).toContain('8 MiB');
    // It trusts the server, which does not trust it.
    fs.copyFileSync(path.join(ours, 'ca-cert.pem'), path.join(theirs, 'ca-cert.pem'));
    expect(await fails('nbdinfo', uri(theirs))).toBe(true);
  });

  withClients('ca-crl.pem keeps out a revoked client from its next connection on', async () => {
    const [ours, theirs] = [certificates('ours'), certificates('theirs')];
    // The client has a folder without the list.
    fs.cpSync(ours, at('client'), { recursive: true });
    const list = path.join(ours, 'ca-crl.pem');
    fs.writeFileSync(list, revocationList(ours));
    const { port } = await serve({ UDRBD_NBD_TLS_CERTIFICATES: ours });
    const isRefused = (): Promise<boolean> =>
      fails('nbdinfo', '--size', `nbds://localhost:${port}/drbd7?tls-certificates=${at('client')}`);
    expect(await isRefused()).toBe(false);

    const twoLists = revocationList(theirs) + revocationList(ours, 'client');
    fs.writeFileSync(list, twoLists.replaceAll('\n', '\r\n'));
    expect(await isRefused()).toBe(true);
    await until('the log says why', () => refused.includes('127.0.0.1: CERT_REVOKED'));

    fs.writeFileSync(list, 'half a file');
    expect(await isRefused()).toBe(true);
    expect(refused.at(-1)).toContain('ca-crl.pem has no revocation list in PEM format');
    expect(() => settingsOf({ UDRBD_NBD_TLS_CERTIFICATES: ours })).toThrow('no revocation list');

    fs.rmSync(list);
    expect(await isRefused()).toBe(false);
  });

  withClients('clients without a certificate, where only encryption is wanted', async () => {
    const ours = certificates('ours');
    const { port } = await serve({ UDRBD_NBD_TLS_CERTIFICATES: ours, UDRBD_NBD_TLS_VERIFY: 'no' });
    fs.mkdirSync(at('plain'));
    fs.copyFileSync(path.join(ours, 'ca-cert.pem'), at('plain/ca-cert.pem'));
    const uri = `nbds://localhost:${port}/drbd7?tls-certificates=${at('plain')}`;
    expect((await run('nbdinfo', '--size', uri)).trim()).toBe(String(8 * MiB));
  });
});

test('what comes together with the wish for TLS is not taken for encrypted', async () => {
  fs.writeFileSync(at('keys.psk'), `alice:${'01'.repeat(32)}\n`, { mode: 0o600 });
  const { port } = await serve({ UDRBD_NBD_TLS_PSK: at('keys.psk') });
  const option = (number: number): Buffer => {
    const bytes = Buffer.alloc(16);
    bytes.write('IHAVEOPT');
    bytes.writeUInt32BE(number, 8);
    return bytes;
  };
  const socket = net.connect({ host: '127.0.0.1', port });
  let heard = Buffer.alloc(0);
  socket.on('data', (bytes: Buffer) => (heard = Buffer.concat([heard, bytes])));
  socket.write(Buffer.concat([Buffer.from([0, 0, 0, 3]), option(3), option(5), option(3)]));
  await new Promise((resolve) => socket.on('close', resolve));
  // The greeting, and that TLS is required.
  expect(heard.readUInt32BE(18 + 12)).toBe(0x80000005);
  expect(heard.length).toBe(18 + 20 + heard.readUInt32BE(18 + 16));
});
