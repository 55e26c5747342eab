/** The program of a rehearsal's threads. It is a bundle of its own, so that `udrbd` starts without the engine. */
import { parentPort } from 'node:worker_threads';
import { type Jobs, jobs } from './jobs';

parentPort?.on('message', ({ name, args }: { readonly name: keyof Jobs; readonly args: unknown[] }) =>
  parentPort?.postMessage(Reflect.apply(jobs[name], undefined, args)),
);
