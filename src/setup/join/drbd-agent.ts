/** Pacemaker's agent ocf:linbit:drbd. udrbd's packages have only a wrapper around it (packaging/ocf/drbd). */
import fs from 'node:fs';

const WRAPPED = '.drbd.distrib';

/** What is to be installed for it. */
export function missingAgent(root = ''): string[] {
  const folder = `${root}/usr/lib/ocf/resource.d/linbit`;
  const agent = fs.existsSync(`${folder}/drbd`) ? fs.readFileSync(`${folder}/drbd`) : undefined;
  if (agent !== undefined && (!agent.includes(WRAPPED) || fs.existsSync(`${folder}/${WRAPPED}`))) return [];
  // udrbd's RPM conflicts with drbd-utils.
  return fs.existsSync(`${root}/etc/redhat-release`)
    ? ['the agent ocf:linbit:drbd (see /usr/share/doc/udrbd/install.md)']
    : ['drbd-utils'];
}
