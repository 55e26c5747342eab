/**
 * The service of a host whose daemon somebody else has started already, by hand or by a command: the service stands for
 * that daemon. It hands on the request to end and ends when that daemon does, so that whoever is ordered after
 * the service finds things as if the service had started it.
 */
import { isServed } from '../../host-files/host-lock';
import { runningPid } from '../../host-files/run-directory';

/** Milliseconds between two looks. */
const LOOK = 200;

/** Resolves when the daemon has ended, and no other worker follows: whether we were asked to end it. */
export function standFor(directory: string, onAsked: () => void): Promise<boolean> {
  let asked = false;
  const unsent: NodeJS.Signals[] = [];
  const passOn = (): void => {
    try {
      const pid = runningPid(directory);
      if (pid !== undefined) for (const signal of unsent.splice(0)) process.kill(pid, signal);
    } catch {
      // It has just ended.
    }
  };
  for (const signal of ['SIGTERM', 'SIGINT'] as const)
    process.on(signal, () => {
      asked = true;
      unsent.push(signal);
      passOn();
      onAsked();
    });
  return new Promise((resolve) => {
    const timer = setInterval(() => {
      passOn();
      if (isServed(directory)) return;
      clearInterval(timer);
      resolve(asked);
    }, LOOK);
  });
}
