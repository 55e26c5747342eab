/** Daemons without a supervisor had a smaller process, udrbd-keeper. It is still there after a reload or a crash of one. */
import fs from 'node:fs';
import { socketPath } from '../../control/channel/run-directory';
import { readMemoryFile } from '../../system/descriptors';
import { connectForMessages, receiveMessage, sendMessage } from '../../system/message-socket';
import { becomesReadable } from '../../system/poll';
import { RESOURCE } from '../supervisor/messages';
import { type Remains } from './supervisor-link';

/** Milliseconds. */
const PATIENCE = 5_000;

/** Takes all that it holds, after which it ends. Undefined if there is none. */
export async function relieveKeeper(directory: string): Promise<Remains | undefined> {
  const file = socketPath(directory, 'keeper.sock');
  if (!fs.existsSync(file)) return undefined;
  let socket: number;
  try {
    socket = connectForMessages(file);
  } catch {
    return undefined;
  } finally {
    fs.rmSync(file, { force: true });
  }
  const remains = { texts: new Map<string, string>(), descriptors: new Map<string, number>(), left: 0 };
  while (await becomesReadable(socket, PATIENCE)) {
    const { text = 'left 0', fd } = receiveMessage(socket) ?? {};
    const [verb, name = ''] = text.split(' ');
    if (verb === 'left') remains.left = Number(name);
    if (fd === undefined) break;
    if (name.startsWith(RESOURCE)) {
      remains.texts.set(name, readMemoryFile(fd));
      fs.closeSync(fd);
    } else remains.descriptors.set(name.replace(/^fuse\/.*\//, 'fuse/'), fd);
  }
  sendMessage(socket, { text: 'wait 0' }, 'now');
  fs.closeSync(socket);
  return remains;
}
