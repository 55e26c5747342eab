/** max-io-depth: a device works on so many requests of its applications at a time, and the others wait in their order. */
import { type Device } from '../objects';
import { type Task } from '../ports';

export class RequestDepth {
  private running = 0;
  private waiting: Task[] = [];
  private taken = 0;

  /** True: the request may start now. Otherwise the caller gives it to `wait`. */
  tryEnter(device: Device): boolean {
    if (this.running >= device.resource.options.maxIoDepth || this.taken < this.waiting.length) return false;
    this.running++;
    return true;
  }
  wait(start: Task): void {
    this.waiting.push(start);
  }
  /** A request has completed. */
  leave(device: Device): void {
    this.running--;
    if (this.waiting.length === 0) return;
    const { resource } = device;
    while (this.running < resource.options.maxIoDepth) {
      const start = this.waiting[this.taken];
      if (start === undefined) break;
      this.taken++;
      this.running++;
      resource.host.ports.scheduler.soon(start);
    }
    if (this.taken * 2 < this.waiting.length) return;
    this.waiting = this.waiting.slice(this.taken);
    this.taken = 0;
  }
}
