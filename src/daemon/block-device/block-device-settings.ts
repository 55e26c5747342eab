/** Whether this host makes block devices, where, and why not. */
import fs from 'node:fs';

/** The run directory of the machine's own host: block devices are on by default only there. */
const OWN_HOST = '/run/udrbd';

export type BlockDriver = 'ublk' | 'loop';
const WISHES = ['auto', 'ublk', 'loop'] as const;

export interface BlockDeviceSettings {
  readonly driver: BlockDriver;
  /** For device nodes and the directory `drbd` of links. */
  readonly deviceDirectory: string;
}
export type BlockDeviceChoice =
  | { readonly kind: 'on'; readonly deviceDirectory: string; readonly driver: BlockDriver | 'auto' }
  /** `reason` is set if they would be on but for something that this machine lacks. */
  | { readonly kind: 'off'; readonly reason: string | undefined }
  /** They were asked for and cannot be had. */
  | { readonly kind: 'refused'; readonly reason: string };

/** Bits of capabilities(7). */
const CAPABILITIES = [
  ['CAP_SYS_ADMIN', 21n],
  ['CAP_MKNOD', 27n],
] as const;

/**
 * Root of a container has only some of root's rights. `status` is /proc/self/status; what it does not say is taken as there.
 */
export function missingCapability(status: string): string | undefined {
  const effective = /^CapEff:\s*([0-9a-f]{1,16})$/m.exec(status)?.[1];
  if (effective === undefined) return undefined;
  const bits = BigInt(`0x${effective}`);
  return CAPABILITIES.find(([, bit]) => ((bits >> bit) & 1n) === 0n)?.[0];
}

function ownStatus(): string {
  try {
    return fs.readFileSync('/proc/self/status', 'latin1');
  } catch {
    return '';
  }
}

/** Undefined if everything is there. What ublk needs beyond that is in choose-driver.ts. */
export function whatIsMissing(driver: BlockDriver | 'auto' = 'auto'): string | undefined {
  if (process.geteuid?.() !== 0) return 'only root may make block devices';
  const capability = missingCapability(ownStatus());
  if (capability !== undefined) return `this process lacks the capability ${capability}`;
  for (const file of driver === 'ublk' ? [] : ['/dev/fuse', '/dev/loop-control'])
    if (!fs.existsSync(file)) return `${file} does not exist`;
  return undefined;
}

/** `missing`: as `whatIsMissing` says. */
export function chooseBlockDevices(
  env: Readonly<Record<string, string | undefined>>,
  runDirectory: string,
  missing: typeof whatIsMissing,
): BlockDeviceChoice {
  const wish = env.UDRBD_BLOCK_DEVICES ?? '';
  if (!['', 'yes', 'no'].includes(wish))
    return { kind: 'refused', reason: `UDRBD_BLOCK_DEVICES is '${wish}': neither 'yes' nor 'no'` };
  if (wish === 'no' || (wish === '' && runDirectory !== OWN_HOST)) return { kind: 'off', reason: undefined };
  const directory = env.UDRBD_DEVICE_DIR || '/dev';
  if (!directory.startsWith('/'))
    return { kind: 'refused', reason: `UDRBD_DEVICE_DIR is '${directory}': not a full path` };
  const driver = WISHES.find((one) => one === (env.UDRBD_BLOCK_DRIVER || 'auto'));
  if (driver === undefined)
    return {
      kind: 'refused',
      reason: `UDRBD_BLOCK_DRIVER is '${env.UDRBD_BLOCK_DRIVER}': use auto, ublk or loop`,
    };
  const lack = missing(driver);
  if (lack === undefined) return { kind: 'on', deviceDirectory: directory.replace(/(?<=.)\/+$/, ''), driver };
  if (wish === '') return { kind: 'off', reason: lack };
  return { kind: 'refused', reason: `UDRBD_BLOCK_DEVICES=yes asks for block devices, but ${lack}` };
}
