/**
 * The keeper holds descriptors by name for the daemon, and hands them to the next one if that comes in time. As long as it
 * holds a /dev/fuse descriptor, requests to that block device wait instead of failing. It outlives upgrades, so its four
 * messages must stay as they are:
 *
 *   keep NAME (with a descriptor), drop NAME   what it holds; a new daemon is sent a `keep` for each
 *   wait MILLISECONDS                          from the daemon: all is served; wait so long when this daemon is gone
 *   left MILLISECONDS                          to a new daemon, last: what is left of that time
 */
import fs from 'node:fs';
import { acceptForMessages, isReadable, receiveMessage, sendMessage } from '../../system/message-socket';

/** Made and connected to by the daemon that starts the keeper. */
const LISTENING = 3;

const kept = new Map<string, number>();
let wait = 0;
/** Set from the end of a daemon until another one serves: daemons that die while they start do not extend it. */
let deadline: number | undefined;
const timeLeft = (): number =>
  deadline === undefined ? wait : Math.max(0, Math.ceil(deadline - performance.now()));

function serve(daemon: number): void {
  for (const [name, fd] of kept) sendMessage(daemon, { text: `keep ${name}`, fd }, 'wait');
  sendMessage(daemon, { text: `left ${timeLeft()}` }, 'wait');
  for (let message = receiveMessage(daemon); message !== undefined; message = receiveMessage(daemon)) {
    const [verb, name = ''] = message.text.split(' ');
    if (verb === 'wait') {
      wait = Number(name);
      deadline = undefined;
      continue;
    }
    const former = kept.get(name);
    if (former !== undefined) fs.closeSync(former);
    if (message.fd === undefined) kept.delete(name);
    else kept.set(name, message.fd);
  }
  fs.closeSync(daemon);
}

process.title = `udrbd-keeper ${process.env.UDRBD_RUN_DIR ?? ''}`;
do {
  if (!isReadable(LISTENING, timeLeft())) continue;
  const daemon = acceptForMessages(LISTENING);
  if (daemon >= 0) serve(daemon);
  deadline ??= performance.now() + wait;
} while (kept.size > 0 && timeLeft() > 0);
