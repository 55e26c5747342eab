/*
 * `drbdmeta apply-al` for many disks in one process, for a daemon that attaches them again after a restart. Standard input
 * is a JSON list of [meta-data device, index]. That daemon takes no commands meanwhile, so it is not asked.
 */
import fs from 'node:fs';
import { realHost } from './host';
import { runDrbdmeta } from './run';

async function main(): Promise<void> {
  const disks = JSON.parse(fs.readFileSync(0, 'utf8')) as readonly (readonly [string, string])[];
  const host = { ...realHost(process.env), disks: () => Promise.resolve([]) };
  const stderr = (text: string): void => void fs.writeSync(2, text, null, 'latin1');
  const io = { stdout: stderr, stderr, stdin: () => '', env: process.env, programName: 'drbdmeta', host };
  for (const [device, index] of disks)
    if ((await runDrbdmeta(['-', 'v09', device, index, 'apply-al'], io)) !== 0) process.exitCode = 1;
}

void main();
