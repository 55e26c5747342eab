/** A driver of the 8.x series has a drbdadm of its own (drbdadm.md section 1). */
import { runNow } from '../../program/run-to-end';
import { errorCode } from '../../program/system-error';
import { type DrbdadmIo } from '../run';

/** Hands the whole command line to `drbdadm-84`; 20 if there is none. */
export function executeLegacyProgram(driver: string, argv: readonly string[], io: DrbdadmIo): number {
  const program = driver.startsWith('8.4') ? 'drbdadm-84' : 'drbdadm-83';
  io.flush?.();
  const { exitCode, signal, error } = runNow([program, ...argv], {
    stdio: 'inherit',
    argv0: io.programName,
    env: {
      ...io.env,
      PATH: `${io.env.PATH ?? ''}:/lib/drbd`,
      DRBD_DONT_WARN_ON_VERSION_MISMATCH: io.env.DRBD_DONT_WARN_ON_VERSION_MISMATCH ?? '1',
    },
  });
  if (error === undefined) return signal === undefined ? exitCode : 20;
  const reason = errorCode(error) === 'ENOENT' ? 'No such file or directory' : error.message;
  io.stderr(`execvp() failed to exec ${program}: ${reason}\n`);
  return 20;
}
