/** Where no daemon runs, the resources may run all the same: in the kernel module. */
import fs from 'node:fs';

/** A sentence that says so; undefined where nothing suggests it. */
export function otherDriver(
  env: NodeJS.ProcessEnv,
  exists: (file: string) => boolean = fs.existsSync,
): string | undefined {
  if (env.UDRBD_RUN_DIR || !exists('/sys/module/drbd/initstate')) return undefined;
  return "This host runs the kernel module. As root, 'udrbd report' writes an archive of its state, and 'drbdadm why --from ARCHIVE' explains that.";
}
