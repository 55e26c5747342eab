/**
 * Sockets of another network namespace. Node cannot enter one, but a socket stays in the namespace that it was made in: a child in
 * there makes and binds them, and hands them over. No data pass through it.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { type Endpoint, Errno, type ErrnoCode } from '../../engine/ports';
import { findProgram } from '../block-device/run-program';
import { type NamedNamespace, stillExists } from './named-namespace';

/** Node's own handle of a socket that is bound, and neither listens nor is connected. */
export interface BoundSocket {
  close(): void;
}
type Waiter = (result: BoundSocket | ErrnoCode) => void;

/** Answers in order, with an errno or with 0 and a handle, and ends with its channel. That a port is taken only the next call tells. */
const PROGRAM = `process.on('message', ({ host, port, family }) => {
  const made = require('node:net')._createServerHandle(host, port, family === 'ipv6' ? 6 : 4);
  if (typeof made === 'number') return process.send(-made);
  const error = made.getsockname({});
  process.send(-error, error === 0 ? made : undefined, () => made.close());
});`;

const isBound = (handle: unknown): handle is BoundSocket =>
  typeof handle === 'object' && handle !== null && 'close' in handle;

export class SocketMaker {
  private child: ChildProcess | undefined;
  private readonly waiters: Waiter[] = [];

  constructor(readonly namespace: NamedNamespace) {}

  /** `waiter` is called later. */
  bind(local: Endpoint, waiter: Waiter): void {
    this.waiters.push(waiter);
    try {
      this.child ??= this.start();
      this.child.send(local);
    } catch {
      setImmediate(() => this.stop());
    }
  }
  private start(): ChildProcess {
    const { namespace } = this;
    const nsenter = findProgram('nsenter');
    if (nsenter === undefined || !stillExists(namespace))
      throw new Error(`${namespace.file} cannot be entered`);
    const child = spawn(nsenter, [`--net=${namespace.file}`, process.execPath, '-e', PROGRAM], {
      cwd: '/',
      env: {},
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
    child.on('message', (error, handle: unknown) => {
      if (this.child === child) this.waiters.shift()?.(isBound(handle) ? handle : Number(error) || Errno.EIO);
      else if (isBound(handle)) handle.close();
    });
    const ended = (): void => {
      if (this.child === child) this.stop();
    };
    child.on('error', ended).on('exit', ended).unref();
    child.channel?.unref();
    return child;
  }
  /** Lets go of the namespace, until the next socket is wanted. */
  stop(): void {
    this.child?.kill();
    this.child = undefined;
    for (const waiter of this.waiters.splice(0)) waiter(Errno.EADDRNOTAVAIL);
  }
}
