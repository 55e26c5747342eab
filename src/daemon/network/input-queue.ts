/**
 * The only entry point into the engine. Every callback of the operating system comes in as an input; inputs never nest, `soon`
 * tasks run after the input that asked for them and before the next (ports.ts). An event-loop iteration runs all of:
 * inputs, then what was written to the network (it leaves together), then the disk operations that were asked for,
 * whose completions are inputs again. Sending before the local write overlaps the peer's work with ours. What is too small
 * for that leaves at the end of the iteration, in one packet with what follows. Where no write waits for the peer, the disk starts
 * first and works while we send.
 */
import { performance } from 'node:perf_hooks';
import { type Scheduler, type Task, type TimerHandle, type TimerWaiter } from '../../engine/ports';
import { type EventLoopSpin } from '../process/event-loop-spin';
import { type LongTurns } from '../process/long-turns';

/** Work that is left to the end of an input round. */
export interface RoundEnd {
  endRound(): void;
}

/** After this many milliseconds the queue yields to the event loop. */
const LONGEST_TURN = 20;
/** What took so many milliseconds is remembered by its name. */
const WORTH_A_NAME = 10;
/** Milliseconds. A timeout waits for what is `unhurried`: a peer that has closed its stream must not be taken for a silent one. */
const SHORTEST_TIMEOUT = 100;
const LONGEST_DELAY = 0x7fffffff;
/** Taken from the module once: a bundle looks up what is imported with every use. */
const clock = performance;
const MOST_TASKS = 1_000_000;
/** More room than that for tasks is not kept. */
const MANY_TASKS = 1024;

interface Input extends Task {
  /** What is done, for who wonders why it takes so long. */
  readonly what?: string | undefined;
}
const nameOf = (input: Input | undefined): string =>
  input?.what ?? (input === undefined || input.constructor === Object ? 'an input' : input.constructor.name);

const namesOf = (inputs: readonly Input[]): string =>
  inputs.length > 1 ? `${inputs.length} inputs, the first was ${nameOf(inputs[0])}` : nameOf(inputs[0]);

class Timer implements TimerHandle {
  private timeout: NodeJS.Timeout | undefined;
  private readonly due: number;

  constructor(
    private readonly queue: InputQueue,
    private readonly delay: number,
    private readonly waiter: TimerWaiter,
  ) {
    this.due = clock.now() + delay;
    this.arm();
  }
  private arm(): void {
    const left = Math.min(Math.max(this.due - clock.now(), 0), LONGEST_DELAY);
    this.timeout = setTimeout(() => this.expired(), Math.ceil(left));
  }
  private expired(): void {
    // Timers of Node may come a fraction of a millisecond early.
    if (clock.now() < this.due) {
      this.arm();
      return;
    }
    // If this process could not run for a while, what it waited for may have arrived: that is heard first.
    setImmediate(() => {
      if (this.delay >= SHORTEST_TIMEOUT && this.queue.hasUnhurried) this.queue.unhurried(() => this.ring());
      else this.queue.input(() => this.ring(), 'a timer');
    });
  }
  private ring(): void {
    if (this.timeout === undefined) return;
    this.timeout = undefined;
    this.waiter.onTimer();
  }
  cancel(): void {
    clearTimeout(this.timeout);
    this.timeout = undefined;
  }
}

export class InputQueue implements Scheduler {
  private inputs: Input[] = [];
  /** The first `taskCount` of them are to be run: an array that is used again does not grow again. */
  private tasks: (Task | undefined)[] = [];
  private taskCount = 0;
  private waiting: (() => void)[] = [];
  private writers: RoundEnd[] = [];
  private disks: RoundEnd[] = [];
  private lateWriters: RoundEnd[] = [];
  private lastWriters: RoundEnd[] = [];
  private running = false;
  private roundBegan = 0;
  private continued = false;

  /** `onFault`: an input threw. The engine's state cannot be trusted any more; nothing runs after that. */
  constructor(
    private readonly onFault: (error: unknown) => void,
    private readonly longTurns?: LongTurns,
    private readonly spin?: EventLoopSpin,
  ) {}

  /** Not when the round began: the process may have stood still since, and the read lease must not cover a read that came meanwhile. */
  now(): number {
    return clock.now();
  }
  wallClock(): number {
    return Date.now();
  }
  after(delay: number, waiter: TimerWaiter): TimerHandle {
    return new Timer(this, delay, waiter);
  }
  soon(task: Task): void {
    this.tasks[this.taskCount++] = task;
    // Asked for outside of an input: an empty input carries it.
    if (!this.running) this.continueLater();
  }

  /** Runs `action` to completion as an input: at once, or after the running one. */
  input(action: () => void, what?: string): void {
    this.inputs.push({ run: action, what });
    if (!this.running) this.run();
  }
  /** As `input`, for what a client or a peer sent. `soon`: more may follow, and is worth staying awake for. */
  data(input: Task, soon = true): void {
    this.inputs.push(input);
    if (this.running) return;
    this.run();
    if (soon) this.spin?.dataCame();
  }
  /** Makes `action` an input that comes later, never from within the call. */
  later(action: () => void): void {
    this.laterTask({ run: action });
  }
  laterTask(input: Task): void {
    this.inputs.push(input);
    if (!this.running) this.continueLater();
  }
  /** As `later`, for what comes by the hundred and can wait: in each event-loop iteration as much as there is time for. */
  unhurried(action: () => void): void {
    this.waiting.push(action);
    if (this.waiting.length === 1) setImmediate(this.takeFromWaiting);
  }
  get hasUnhurried(): boolean {
    return this.waiting.length > 0;
  }
  private readonly takeFromWaiting = (): void => {
    const began = clock.now();
    let done = 0;
    while (done < this.waiting.length && clock.now() - began < LONGEST_TURN) {
      const action = this.waiting[done++];
      if (action !== undefined) this.input(action);
    }
    this.waiting.splice(0, done);
    if (this.waiting.length > 0) setImmediate(this.takeFromWaiting);
  };
  /** `writer` has bytes to send: called once after the inputs of this round. */
  afterInputs(writer: RoundEnd): void {
    this.writers.push(writer);
    if (!this.running) this.continueLater();
  }
  /** As `afterInputs`, but when the disk operations of this round have started. */
  afterDisks(writer: RoundEnd): void {
    this.lateWriters.push(writer);
    if (!this.running) this.continueLater();
  }
  /** `writer` has a few bytes to send: called once when nothing else is left in this event-loop iteration. */
  afterTurn(writer: RoundEnd): void {
    this.lastWriters.push(writer);
    if (!this.running) this.continueLater();
  }
  /** `disk` has operations to start: called once after the network writes of this round. */
  afterWriters(disk: RoundEnd): void {
    this.disks.push(disk);
    if (!this.running) this.continueLater();
  }

  private continueLater(): void {
    if (this.continued) return;
    this.continued = true;
    setImmediate(() => {
      this.continued = false;
      if (!this.running) this.run();
    });
  }
  private get idle(): boolean {
    const { inputs, taskCount, writers, disks, lateWriters } = this;
    return inputs.length + taskCount + writers.length + disks.length + lateWriters.length === 0;
  }
  private run(): void {
    const began = clock.now();
    this.roundBegan = began;
    this.running = true;
    this.longTurns?.look(began);
    try {
      while (!this.idle) {
        const { inputs } = this;
        this.runInputs();
        this.endRound();
        const now = clock.now();
        if (now - this.roundBegan > WORTH_A_NAME) this.longTurns?.did(namesOf(inputs), now - this.roundBegan);
        this.roundBegan = now;
        if (now - began > LONGEST_TURN) break;
      }
      const { lastWriters } = this;
      if (lastWriters.length > 0) this.lastWriters = [];
      for (const writer of lastWriters) writer.endRound();
      this.running = false;
    } catch (error) {
      // `running` stays set: no further input is handled.
      this.onFault(error);
      return;
    }
    if (!this.idle) this.continueLater();
  }
  private endRound(): void {
    const { writers } = this;
    if (writers.length > 0) this.writers = [];
    for (const writer of writers) writer.endRound();
    const { disks } = this;
    if (disks.length > 0) this.disks = [];
    for (const disk of disks) disk.endRound();
    const { lateWriters } = this;
    if (lateWriters.length > 0) this.lateWriters = [];
    for (const writer of lateWriters) writer.endRound();
  }
  private runInputs(): void {
    this.runTasks();
    const { inputs } = this;
    this.inputs = [];
    for (let i = 0; i < inputs.length; i++) {
      inputs[i]?.run();
      if (this.taskCount > 0) this.runTasks();
    }
  }
  private runTasks(): void {
    for (let done = 0; done < this.taskCount; done++) {
      const task = this.tasks[done];
      this.tasks[done] = undefined;
      task?.run();
      if (done > MOST_TASKS) throw new Error('tasks keep asking for tasks');
    }
    this.taskCount = 0;
    if (this.tasks.length > MANY_TASKS) this.tasks = [];
  }
}
