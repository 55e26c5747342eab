/** TLS between proxies. */
import fs from 'node:fs';
import path from 'node:path';
import { withPrograms } from '../programs';
import { makeCertificates, revocationList } from '../security/certificates';
import { connect, prose, Site } from './proxies';

const usage = ['serverAuth', 'clientAuth'] as const;
let a: Site, b: Site, plain: Site;
const tlsOf = (site: Site): string => path.join(site.directory, 'tls');
const authority = (name: string): string => path.join(a.directory, name);

function install(site: Site, signer: string, name: string, revoked = ''): void {
  const read = (folder: string, file: string): string =>
    fs.readFileSync(path.join(authority(folder), file), 'latin1');
  const files = {
    'ca.pem': read('ours', 'ca-cert.pem') + revoked,
    'cert.pem': read(signer, `${name}-cert.pem`),
    'key.pem': read(signer, `${name}-key.pem`),
  };
  fs.mkdirSync(tlsOf(site), { recursive: true });
  for (const [file, text] of Object.entries(files))
    fs.writeFileSync(path.join(tlsOf(site), file), text, { mode: 0o600 });
}

beforeAll(async () => {
  [a, b, plain] = (await Site.several(3)) as [Site, Site, Site];
  await Promise.all([plain.start(), ...[a, b].map((site) => site.start({ UDRBD_PROXY_TLS: tlsOf(site) }))]);
});
afterAll(() => Promise.all([a, b, plain].map((site) => site.stop())));

withPrograms('openssl')(
  'only a proxy with the right certificate gets a link, and each mistake is named',
  async () => {
    await expect(a.add(b)).rejects.toThrow(/cannot read .*ca\.pem/);
    const wanted = Object.entries({ a, b }).map(([name, { host }]) => ({
      name,
      names: [`IP:${host}`],
      usage,
    }));
    for (const name of ['ours', 'other']) makeCertificates(authority(name), wanted);
    install(a, 'ours', 'a');
    install(b, 'ours', 'b');
    const [left, right] = await connect(a, b);
    const text = prose(3 * 2 ** 20);
    left.data.socket.write(text);
    expect((await right.data.read(text.length)).equals(text)).toBe(true);
    expect(a.log).toMatch(/with TLS/);

    const refused = async (far: Site, line: RegExp): Promise<void> => {
      await far.ctl('del connection r0');
      await a.add(far);
      await far.add(a);
      await a.logs(line);
      expect(a.log).not.toMatch(/linked to/);
    };
    install(b, 'other', 'b');
    await refused(b, /its certificate is refused/);
    install(b, 'ours', 'a');
    await refused(b, /it needs subjectAltName=IP:/);
    install(a, 'ours', 'a', revocationList(authority('ours'), 'b'));
    install(b, 'ours', 'b');
    await refused(b, /CERT_REVOKED/);
    await refused(plain, /it does not use TLS/);
    await plain.logs(/it uses TLS, and this proxy has no certificates/);

    fs.chmodSync(path.join(tlsOf(a), 'key.pem'), 0o644);
    await expect(a.add(b)).rejects.toThrow(/every user can read/);
  },
);
