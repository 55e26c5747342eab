/**
 * The lifetime of something that work can outlast: a connection's streams, an attempt to connect, a session, an attached disk. Work that
 * waits takes the scope that is current when it begins. Once that has ended, the work does nothing, however late its callback comes.
 */
export class Scope {
  private ended = false;

  get isOver(): boolean {
    return this.ended;
  }
  end(): void {
    this.ended = true;
  }
  /** Ends this scope, and returns its successor. */
  renewed(): Scope {
    this.end();
    return new Scope();
  }
  /** `work`, but cancelled by the end of this scope. */
  guard<Args extends readonly unknown[]>(work: (...args: Args) => unknown): (...args: Args) => void {
    return (...args) => void (this.ended || work(...args));
  }
}
