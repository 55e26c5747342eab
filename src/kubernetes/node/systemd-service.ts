/** The daemon as drbdd.service: the packaged unit, with the node's paths and the chart's settings. */
import fs from 'node:fs';
import path from 'node:path';
import { runNow } from '../../program/run-to-end';
import { OWN_ROOT, UNIT_TEMPLATE } from '../release';
import { run, type Service } from './service';
import { LOAD_STORAGE_MODULES } from './storage-modules';

const NAME = 'drbdd.service';
const UNIT = `/etc/systemd/system/${NAME}`;
const MARK = '# Written by udrbd-node, which replaces it at every rollout.\n';
/** They stop before the daemon does, so that they start no pod again. */
const USERS = 'kubelet containerd crio docker k3s k3s-agent rke2-server rke2-agent'.split(' ');

const unitOnNode = (): string | undefined =>
  fs.existsSync(UNIT) ? fs.readFileSync(UNIT, 'utf8') : undefined;

export const hasSystemd = (): boolean => fs.existsSync('/run/systemd/system');
export const isShuttingDown = (): boolean =>
  runNow(['systemctl', 'is-system-running']).stdout.trim() === 'stopping';
export const isPackageInstalled = (): boolean =>
  fs.existsSync(`/usr/lib/systemd/system/${NAME}`) || unitOnNode()?.startsWith(MARK) === false;

const quoted = (word: string): string => `"${word.replace(/["\\]/g, '\\$&').replaceAll('%', '%%')}"`;

export function unitText(
  template: string,
  release: string,
  environment: Readonly<Record<string, string>>,
): string {
  const command = (program: string): string =>
    ['node', program].map((name) => quoted(`${release}/bin/${name}`)).join(' ');
  // At a boot the satellite may start before the installer's pod does.
  const additions = [
    `ExecStartPre=-${LOAD_STORAGE_MODULES.join(' ')}`,
    `ExecStop=-${command('udrbd-node')} stop-pods`,
    // Ten times the usual: a daemon that answers pings late gets its node's pods evicted.
    'CPUWeight=1000',
  ];
  const variables = Object.entries(environment).map(
    ([name, value]) => `Environment=${quoted(`${name}=${value}`)}`,
  );
  const before = USERS.map((name) => `${name}.service`).join(' ');
  const unit = template
    .replaceAll('/usr/bin/drbdd', () => command('drbdd'))
    .replace(/^Environment=.*/m, () => [...additions, ...variables].join('\n'))
    .replace(/^Before=.*/m, `$& ${before}`);
  return MARK + unit;
}

export const systemdService: Service = {
  define(release, environment) {
    // The installer's pod outlives the daemon then, and finds it missing.
    if (isShuttingDown()) throw new Error('The node is shutting down.');
    const text = unitText(fs.readFileSync(path.join(OWN_ROOT, UNIT_TEMPLATE), 'utf8'), release, environment);
    if (text !== unitOnNode()) {
      fs.writeFileSync(`${UNIT}.new`, text, { mode: 0o644, flush: true });
      fs.renameSync(`${UNIT}.new`, UNIT);
    }
    // This also has systemd read its units again.
    run(['systemctl', '--quiet', 'enable', NAME]);
  },
  start: () => run(['systemctl', 'start', NAME]),
  async remove() {
    if (unitOnNode() === undefined) return;
    run(['systemctl', '--quiet', 'disable', '--now', NAME]);
    fs.rmSync(UNIT);
    run(['systemctl', 'daemon-reload']);
  },
};
