/** Certificates of an authority made for a test, by openssl. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { areInstalled } from '../programs';

const KEY = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes'];

export interface Wanted {
  /** Files are NAME-cert.pem and NAME-key.pem. */
  readonly name: string;
  /** Subject alternative names, `DNS:alpha`. */
  readonly names: readonly string[];
  readonly usage: readonly ('serverAuth' | 'clientAuth')[];
}

export const hasOpenssl = areInstalled('openssl');

const opensslIn =
  (folder: string) =>
  (...words: string[]): void => {
    const { status, stderr } = spawnSync('openssl', words, { cwd: folder, encoding: 'utf8' });
    if (status !== 0) throw new Error(stderr);
  };

/** A revocation list of the folder's authority that names these certificates, as PEM text. */
export function revocationList(folder: string, ...names: readonly string[]): string {
  const settings = 'database=index\ndefault_md=sha256\ndefault_crl_days=2';
  fs.writeFileSync(path.join(folder, 'ca.cnf'), `[ca]\ndefault_ca=own\n[own]\n${settings}\n`);
  fs.writeFileSync(path.join(folder, 'index'), '');
  const ca = ['ca', '-config', 'ca.cnf', '-cert', 'ca-cert.pem', '-keyfile', 'ca-key.pem'];
  for (const name of names) opensslIn(folder)(...ca, '-revoke', `${name}-cert.pem`);
  opensslIn(folder)(...ca, '-gencrl', '-out', 'list');
  return fs.readFileSync(path.join(folder, 'list'), 'latin1');
}

/** Makes a folder with `ca-cert.pem` and certificates that this authority has signed. */
export function makeCertificates(folder: string, wanted: readonly Wanted[]): void {
  fs.mkdirSync(folder);
  const openssl = opensslIn(folder);
  const subject = `/CN=authority ${path.basename(folder)}`;
  const own = ['-keyout', 'ca-key.pem', '-out', 'ca-cert.pem', '-subj', subject, '-days', '2'];
  openssl('req', '-x509', ...KEY, ...own);
  for (const { name, names, usage } of wanted) {
    openssl('req', ...KEY, '-keyout', `${name}-key.pem`, '-out', 'request', '-subj', `/CN=${name}`);
    const extensions = `subjectAltName=${names.join()}\nextendedKeyUsage=${usage.join()}\n`;
    fs.writeFileSync(path.join(folder, 'extensions'), extensions);
    const authority = ['-CA', 'ca-cert.pem', '-CAkey', 'ca-key.pem', '-CAcreateserial'];
    const made = ['-in', 'request', '-out', `${name}-cert.pem`, '-days', '2', '-extfile', 'extensions'];
    openssl('x509', '-req', ...authority, ...made);
  }
}
