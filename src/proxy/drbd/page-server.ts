/** The socket on which the drbdd of this host asks for pages. Only the proxy's user can open it. */
import fs from 'node:fs';
import { PageLine } from '../../channel/page-line';
import { type ListeningSocket, listenPrivately } from '../../system/listening-socket';
import { openForMessages } from '../../system/message-socket';

/** Only for the holder of the lock. `lend` returns whether a session has taken over the line. */
export function servePages(file: string, lend: (name: string, line: PageLine) => boolean): ListeningSocket {
  const serve = (fd: number): void => {
    const line: PageLine = new PageLine(fd, {
      onMessage: ({ text }) => void (lend(text, line) || line.close()),
      onLineClosed: () => undefined,
    });
  };
  fs.rmSync(file, { force: true });
  return listenPrivately(file, ({ fd }) => serve(fd), openForMessages);
}
