/**
 * The service of a host whose daemon somebody else has started already, by hand or by a command: the service stands for
 * that daemon. It hands on the request to end and ends when that daemon does, so that whoever is ordered after
 * the service finds things as if the service had started it.
 */

/** Milliseconds between two looks. */
const LOOK = 200;

function send(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, signal);
  } catch {
    return false;
  }
}

/** Resolves when the daemon has ended: whether we were asked to end it. */
export function standFor(pid: number, onAsked: () => void): Promise<boolean> {
  let asked = false;
  for (const signal of ['SIGTERM', 'SIGINT'] as const)
    process.on(signal, () => {
      asked = true;
      send(pid, signal);
      onAsked();
    });
  return new Promise((resolve) => {
    const timer = setInterval(() => {
      if (send(pid, 0)) return;
      clearInterval(timer);
      resolve(asked);
    }, LOOK);
  });
}
