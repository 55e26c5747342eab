/** Lets Node's event loop wait for a descriptor that Node has no stream for. */
import { ffi } from './libc';

export interface DescriptorWatch {
  /** Whether the watch keeps the process alive; it does at first. */
  keepAlive(keep: boolean): void;
  /** To be called before the descriptor is closed. */
  close(): void;
}

/** koffi stops polling, without a word, when its handle is garbage-collected. */
const handles = new Set<unknown>();

/** Calls `onReady` in every event-loop iteration in which `fd` is ready or has failed. Makes `fd` non-blocking. */
export function watchDescriptor(
  fd: number,
  onReady: () => void,
  event: 'readable' | 'writable' = 'readable',
): DescriptorWatch {
  const tell = (): void => {
    if (handles.has(handle)) onReady();
  };
  // After koffi's own callback Node would neither run promises nor report an exception.
  const handle = ffi().node.poll(fd, { [event]: true }, () => void setImmediate(tell));
  handles.add(handle);
  return {
    keepAlive: (keep) => (keep ? handle.ref() : handle.unref()),
    close: () => {
      if (handles.delete(handle)) handle.close();
    },
  };
}
