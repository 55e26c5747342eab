/*
 * Looks for data that new meta data would destroy (metadata.md 11).
 */
import { runNow } from '../program/run-to-end';
import { dataExtent, hasText, HEAD_BYTES, SWAP_PAGE_SIZES } from '../metadata/data-extent';
import { viewOf } from '../metadata/field-table';
import { isExternalIndex } from '../metadata/superblock-check';
import { type MetaRecord } from '../metadata/meta-record';
import { type MetaDevice } from './meta-device';
import { layoutOf } from './open-meta-data';
import { missingBytes } from './room-for-data';
import { confirm, refuse, type Tool } from './tool';

const SOME_DATA = 'some data';

interface Finding {
  readonly name: string;
  /** KiB in use, 'unknown', 'undetermined' (refused) or 'refuse'. */
  readonly usedKib: number | 'unknown' | 'undetermined' | 'refuse';
}

/** Asks or refuses (status 40, or 1 for a "no") if there is anything in the first 69632 bytes, or blkid(8) finds something. */
export function probeForData(tool: Tool, device: MetaDevice, record: Readonly<MetaRecord>): void {
  const layout = layoutOf(tool, record, device.size);
  const bytes = new Uint8Array(HEAD_BYTES);
  device.read('check_for_existing_data', bytes, 0);
  // md and others have their superblock at the end. With --force there would be no question anyway.
  if (bytes.every((byte) => byte === 0) && (tool.options.force || nameByBlkid(tool) === undefined)) return;
  const finding = identify(bytes, tool);
  const { io, options } = tool;
  io.stdout(
    `md_offset ${layout.superblockByte}\nal_offset ${layout.alByte}\nbm_offset ${layout.bitmapByte}\n\n` +
      `Found ${finding.name}\n`,
  );
  if (finding.usedKib === 'unknown') {
    const known = finding.name === SOME_DATA ? nameByBlkid(tool) : undefined;
    if (known !== undefined) io.stderr(`blkid finds: ${known}\n`);
    io.stdout('\n ==> This might destroy existing data! <==\n');
    return ask(tool);
  }
  if (isExternalIndex(tool.index)) {
    io.stdout('\nThis would corrupt existing data.\n');
    return overrideOrRefuse(tool, options.ignoreSanityChecks);
  }
  const usableKib = Math.floor(layout.usableSectors / 2);
  if (typeof finding.usedKib === 'number')
    io.stdout(`${kib(finding.usedKib)} kB data area apparently used\n`);
  io.stdout(`${kib(usableKib)} kB left usable by current configuration\n`);
  if (finding.usedKib === 'undetermined')
    io.stdout('Could not determine the size of the actually used data area.\n\n');
  if (typeof finding.usedKib !== 'number') {
    io.stdout(TRUNCATED);
    return overrideOrRefuse(tool, options.ignoreSanityChecks);
  }
  if (finding.usedKib > usableKib) {
    const growth = missingBytes(tool, record, device.size, finding.usedKib * 2) / 1024;
    io.stdout(`\n${TRUNCATED}${advice(tool, finding.usedKib - usableKib, growth)}Operation refused.\n\n`);
    refuse(40);
  }
  io.stdout(
    '\nEven though it looks like this would place the new meta data into\n' +
      'unused space, you still need to confirm, as this is only a guess.\n',
  );
  ask(tool);
}

/** After `probeForData`, for a layout that has grown since. Silent unless it refuses. */
export function refuseToCutOffData(tool: Tool, device: MetaDevice, record: Readonly<MetaRecord>): void {
  if (isExternalIndex(tool.index)) return;
  const bytes = new Uint8Array(HEAD_BYTES);
  device.read('check_for_existing_data', bytes, 0);
  const { usedKib } = identify(bytes, {
    ...tool,
    io: { ...tool.io, stdout: () => undefined, stderr: () => undefined },
  });
  if (
    typeof usedKib === 'number' &&
    usedKib > Math.floor(layoutOf(tool, record, device.size).usableSectors / 2)
  )
    probeForData(tool, device, record);
}

const TRUNCATED =
  'Device size would be truncated, which\nwould corrupt data and result in\n' +
  "'access beyond end of device' errors.\n";
const advice = ({ deviceName }: Tool, excessKib: number, growthKib: number): string =>
  'You need to either\n   * use external meta data (recommended)\n' +
  `   * shrink that filesystem by at least ${excessKib} kB first\n` +
  (growthKib > 0 ? `   * grow ${deviceName} by at least ${growthKib} kB\n` : '') +
  '   * zero out the device (destroy the filesystem)\n';

function kib(value: number): string {
  return String(value).padStart(12);
}

function ask(tool: Tool): void {
  if (confirm(tool, 'Do you want to proceed?')) return;
  tool.io.stdout('Operation canceled.\n');
  refuse(1);
}

function overrideOrRefuse(tool: Tool, override: boolean): void {
  if (override) {
    tool.io.stdout('\nIgnoring sanity check on user request.\n\n');
    return;
  }
  tool.io.stdout(
    'If you want me to do this, you need to zero out the first part\n' +
      'of the device (destroy the content).\nYou should be very sure that you mean it.\n' +
      'Operation refused.\n\n',
  );
  refuse(40);
}

function identify(bytes: Uint8Array, tool: Tool): Finding {
  const view = viewOf(bytes);
  if (
    SWAP_PAGE_SIZES.some((page) =>
      ['SWAP-SPACE', 'SWAPSPACE2'].some((text) => hasText(bytes, page - 10, text)),
    )
  )
    return { name: 'swap space signature', usedKib: 'refuse' };
  if (hasText(bytes, 0x218, 'LVM2'))
    return { name: 'LVM2 physical volume signature', usedKib: physicalVolumeKib(tool) };
  const sized = (name: string, kind: string): Finding => {
    const extent = dataExtent(kind, bytes);
    return {
      name: `${name} filesystem`,
      usedKib: extent === undefined ? 'unknown' : Math.ceil(extent / 1024),
    };
  };
  if (view.getUint16(0x438, true) === 0xef53)
    return sized((view.getUint8(0x45c) & 4) === 0 ? 'ext2' : 'ext3', 'ext4');
  if (hasText(bytes, 0, 'XFSB')) return sized('xfs', 'xfs');
  if (hasText(bytes, 0x8000, 'JFS1')) return sized('JFS', 'jfs');
  if (hasText(bytes, 0x10034, 'ReIsErFs') || hasText(bytes, 0x10034, 'ReIsEr2Fs'))
    return sized('reiser', 'reiserfs');
  if (hasText(bytes, 0x10040, '_BHRfS_M')) return sized('btrfs', 'btrfs');
  return { name: SOME_DATA, usedKib: 'unknown' };
}

/** What the reference has no name for: LUKS, partition tables, ... Undefined if blkid(8) has none either. */
function nameByBlkid(tool: Tool): string | undefined {
  const result = runNow(['blkid', '-p', '-o', 'export', tool.deviceName], { timeout: 5000 });
  const found = [...result.stdout.matchAll(/^(TYPE|PTTYPE)=([-\w.]+)$/gm)].map(([, key, value]) =>
    key === 'TYPE' ? value : `partition table ${value}`,
  );
  // Its own meta data is nothing new to the user.
  const foreign = found.filter((name) => name !== 'drbd');
  return foreign.length === 0 ? undefined : foreign.join(', ');
}

const PVS =
  'pvs -vvv --readonly --noheadings --nosuffix --units s -o pv_size --config ' +
  `"devices { write_cache_state=0 filter = [ 'a|$dev_name|', 'r|.|' ] scan_lvs = 1 }"`;

/** LVM knows how much of the device it uses; without an answer nothing is overwritten. */
function physicalVolumeKib(tool: Tool): number | 'undetermined' {
  const env = { ...tool.io.env, dev_name: tool.deviceName };
  const result = runNow(['sh', '-vxc', PVS], { env, encoding: 'latin1' });
  const sectors = /^\s*([0-9]+)/.exec(result.stdout)?.[1];
  if (sectors !== undefined) return Math.ceil(Number(sectors) / 2);
  const lines = result.stderr.split('\n').filter((line) => line !== '');
  for (const line of lines.slice(-4)) tool.io.stderr(`pvs stderr:${line}\n`);
  tool.io.stderr('\n');
  return 'undetermined';
}
