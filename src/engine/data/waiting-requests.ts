/** Requests that had to wait for admission are tried again (engine.md 10.1, 10.2). */
import { isBlocked } from '../facts/may-write';
import { type Device } from '../model/objects';
import { ReadRequest } from '../model/read-request';
import { Fifo } from '../model/request-lists';
import { startRead } from './reads/read-request';
import { startWrite } from './writes/admit-write';

export function retryWaiting(device: Device): void {
  const { io } = device;
  if (io.waiting.length === 0 || isBlocked(device)) return;
  const waiting = io.waiting;
  io.waiting = new Fifo();
  for (const request of waiting.all())
    if (request instanceof ReadRequest) startRead(request);
    else startWrite(request);
}
