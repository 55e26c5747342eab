/** /sys/module with `drbd` in it, as programs find it where the module is loaded: `lsmod` reads its users there. */
import fs from 'node:fs';
import { DRIVER_VERSION } from '../../program/driver-version';
import { type Behind } from './folder-view';

const files = { version: DRIVER_VERSION, initstate: 'live', refcnt: '0', coresize: '0' };

/**
 * `real` is another name of /sys/module, `own` the folder that is to be seen as /sys/module/drbd, `helper` the daemon's
 * file for the parameter usermode_helper.
 */
export function moduleFolder(real: string, own: string, helper: string, isLoaded: () => boolean): Behind {
  fs.mkdirSync(`${own}/holders`, { recursive: true, mode: 0o755 });
  fs.mkdirSync(`${own}/parameters`, { recursive: true, mode: 0o755 });
  fs.rmSync(`${own}/parameters/usermode_helper`, { force: true });
  fs.symlinkSync(helper, `${own}/parameters/usermode_helper`);
  for (const [name, text] of Object.entries(files)) fs.writeFileSync(`${own}/${name}`, `${text}\n`);
  const others = (): readonly string[] => fs.readdirSync(real, 'latin1').filter((name) => name !== 'drbd');
  return {
    names: () => (isLoaded() ? ['drbd', ...others()] : others()),
    target: (name) => {
      if (name === 'drbd') return isLoaded() ? own : undefined;
      const target = `${real}/${name}`;
      return fs.existsSync(target) ? target : undefined;
    },
  };
}
