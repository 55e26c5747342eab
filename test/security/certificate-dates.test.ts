/** Certificates that expire while their connection is open. */
import { X509Certificate } from 'node:crypto';
import { certificateFindings } from '../../src/diagnosis/certificates';
import { type Case } from '../../src/diagnosis/finding';
import {
  noteOwnCertificates,
  notePeerCertificate,
  ownCertificates,
  whyOutdated,
} from '../../src/daemon/network/certificate-dates';
import { type Cluster } from '../../src/setup/cluster';
import { certificates } from '../../src/setup/init/certificates';
import { hasOpenssl } from './certificates';

const DAY = 24 * 3_600_000;
afterEach(() => jest.restoreAllMocks());

(hasOpenssl ? test : test.skip)(
  "init's certificates hold from 1970 on; their end is announced, and stops a reload",
  () => {
    const made = certificates({ name: 'r0', nodes: [{ name: 'a' }] } as unknown as Cluster, undefined);
    const pems = {
      authorities: Buffer.from(made['.ca.pem'] ?? ''),
      certificate: Buffer.from(made['.node-a.pem'] ?? ''),
    };
    const files = { authorities: '/ca.pem', certificate: '/a.pem' };
    noteOwnCertificates(files, pems);
    const facts = ownCertificates([files, files]);
    expect(facts.map(({ file, from }) => `${file} ${from}`)).toEqual(['/a.pem 0', '/ca.pem 0']);

    const end = facts[0]?.until ?? 0;
    const titles = (at: number): string[] =>
      certificateFindings({
        host: 'a',
        resource: { name: 'r0' },
        facts: { certificates: facts },
        at,
      } as unknown as Case).map(({ title }) => title);
    expect(titles(end - 31 * DAY)).toEqual([]);
    expect(titles(end - 29 * DAY)).toContainEqual(expect.stringContaining('expires in'));
    expect(titles(end + 1)).toContain('a certificate has expired');

    const withoutOwn = { authorities: '/other-ca.pem', certificate: '/other.pem' };
    noteOwnCertificates(withoutOwn, { ...pems, certificate: Buffer.alloc(0) });
    notePeerCertificate(withoutOwn, 'b', new X509Certificate(pems.certificate).raw);
    expect([whyOutdated(files, 'b'), whyOutdated(withoutOwn, 'b')]).toEqual([undefined, undefined]);
    jest.spyOn(Date, 'now').mockReturnValue(end + 1);
    expect(whyOutdated(files, 'b')).toContain('/a.pem has expired');
    expect(whyOutdated(withoutOwn, 'b')).toContain('that b has shown has expired');
  },
);
