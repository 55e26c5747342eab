import { say } from '../program/write-line';

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** A signal during `work` still ends the process, but after it has said what that leaves behind. */
export async function sayingIfInterrupted<Result>(
  text: string,
  work: () => Promise<Result>,
): Promise<Result> {
  const stopListening = (): void => SIGNALS.forEach((signal) => process.off(signal, onSignal));
  const onSignal = (signal: NodeJS.Signals): void => {
    say(2, `udrbd: ${text}`);
    stopListening();
    process.kill(process.pid, signal);
  };
  for (const signal of SIGNALS) process.on(signal, onSignal);
  return work().finally(stopListening);
}
