/** A socket stays in the network namespace in which it was made, so a process can have sockets in several. */
import fs from 'node:fs';
import { cFunction, checked } from './libc';

const CLONE_NEWNET = 0x40000000;
const SIOCGSKNS = 0x894c;
export const OWN_NETWORK_NAMESPACE = '/proc/thread-self/ns/net';

const setns = cFunction<[number, number]>('int setns(int, int)');
const ioctl = cFunction<[number, number, null]>('int ioctl(int, unsigned long, void *)');

function using<T>(fd: number, action: (fd: number) => T): T {
  try {
    return action(fd);
  } finally {
    fs.closeSync(fd);
  }
}
const enter = (fd: number): void => void checked(setns(fd, CLONE_NEWNET), 'setns');

/** Runs `action` with this thread in the namespace that `file` stands for. Throws if that is not permitted. */
export function inNetworkNamespace<T>(file: string, action: () => T): T {
  return using(fs.openSync(OWN_NETWORK_NAMESPACE, 'r'), (own) => {
    // Root of a user namespace may be allowed to leave and not to come back.
    enter(own);
    using(fs.openSync(file, 'r'), enter);
    try {
      return action();
    } finally {
      enter(own);
    }
  });
}

/** The inode of a socket's namespace; undefined without CAP_NET_ADMIN there. An accepted unix socket is in its client's. */
export function namespaceOfSocket(socket: number): number | undefined {
  const namespace = ioctl(socket, SIOCGSKNS, null);
  return namespace < 0 ? undefined : using(namespace, (fd) => fs.fstatSync(fd).ino);
}
