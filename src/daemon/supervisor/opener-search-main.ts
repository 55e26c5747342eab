/** The thread of opener-search.ts. */
import threading from 'node:worker_threads';
import { searches } from '../block-device/openers';
import { type Question } from './opener-search';

const { parentPort } = threading;
parentPort?.on('message', ({ name, args }: Question) =>
  parentPort?.postMessage((searches[name] as (...args: readonly unknown[]) => unknown)(...args)),
);
