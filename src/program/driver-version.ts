/** The release of DRBD's kernel module that the daemon behaves like: what every program says that is asked for it. */
export const DRIVER_VERSION = '9.3.5';

/** `DRBD_DRIVER_VERSION_OVERRIDE` if it is a version other than 0, else our own (drbdadm.md 3.1). */
export function driverVersion(env: NodeJS.ProcessEnv): string {
  const override = env.DRBD_DRIVER_VERSION_OVERRIDE ?? '';
  const match = override === '' ? null : /^(\d+)\.(\d+)\.(\d+)/.exec(override);
  return match !== null && match.slice(1).some((part) => Number(part) !== 0) ? match[0] : DRIVER_VERSION;
}
