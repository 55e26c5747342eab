/** Lines on their way to something that may hang, such as a disk or a reader of a pipe. The event loop never waits for it. */

/** Characters that may wait. What comes beyond is dropped, and counted in the log. */
const MOST_WAITING = 4 * 1024 * 1024;
/** Milliseconds that `written` waits at most, from the beginning of a write. */
const PATIENCE = 250;

export class LineQueue {
  private waiting = '';
  private dropped = 0;
  private running: Promise<void> | undefined;
  /** Resolves when `waiting` has been written. */
  private next: Promise<void> | undefined;
  private began = 0;

  /** `put` never rejects. It is called for one text at a time. */
  constructor(private readonly put: (text: string) => Promise<void>) {}

  add(text: string): void {
    if (this.dropped > 0 || this.waiting.length + text.length > MOST_WAITING) this.dropped++;
    else this.waiting += text;
    this.next ??= (this.running ?? Promise.resolve()).then(() => this.writeWaiting());
  }
  private writeWaiting(): Promise<void> {
    this.next = undefined;
    this.began = performance.now();
    const running = this.put(this.takeWaiting()).then(() => {
      if (this.running === running) this.running = undefined;
    });
    return (this.running = running);
  }
  /** What no write has begun for; for a process that ends now. */
  takeWaiting(): string {
    const note = this.dropped > 0 ? `${this.dropped} lines lost: the log could not be written in time\n` : '';
    const text = this.waiting + note;
    this.waiting = '';
    this.dropped = 0;
    return text;
  }

  /** Resolves when everything so far is written, or a write has taken `patience`. Undefined: that is so already. */
  written(patience = PATIENCE): Promise<void> | undefined {
    const last = this.next ?? this.running;
    const left = this.running === undefined ? patience : this.began + patience - performance.now();
    if (last === undefined || left <= 0) return undefined;
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, left);
      void last.then(() => resolve(clearTimeout(timer)));
    });
  }
}
