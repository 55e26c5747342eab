/** Where this user has no daemon, the resources may run all the same: in root's daemon, or in the kernel module. */
import fs from 'node:fs';

const ROOT_DIRECTORY = '/run/udrbd';

/** A sentence that says so; undefined where nothing suggests it. */
export function otherDriver(
  env: NodeJS.ProcessEnv,
  uid = process.geteuid?.(),
  exists: (file: string) => boolean = fs.existsSync,
): string | undefined {
  if (env.UDRBD_RUN_DIR) return undefined;
  if (uid !== 0 && exists(ROOT_DIRECTORY))
    return `Cannot read the state of this host: its daemon (${ROOT_DIRECTORY}) answers only root, and you run no daemon of your own. Try again with sudo.`;
  if (exists('/sys/module/drbd/initstate'))
    return "This host runs the kernel module. As root, 'udrbd report' writes an archive of its state, and 'drbdadm why --from ARCHIVE' explains that.";
  return undefined;
}
