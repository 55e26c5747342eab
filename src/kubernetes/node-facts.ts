/** What all parts assume of a node. */
import fs from 'node:fs';

export const RUN_DIRECTORY = '/run/udrbd';
export const SYSTEM_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

export const isModuleLoaded = (): boolean => fs.existsSync('/proc/drbd');

export const say = (text: string): void => void process.stdout.write(`${text}\n`);
