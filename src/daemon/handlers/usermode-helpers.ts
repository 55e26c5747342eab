/** The engine's port for helper programs (engine.md 13.1). The supervisor runs them (handler-programs.ts). */
import { type Helpers, type HelperWaiter } from '../../engine/ports';
import { publishHelper } from '../module-files/helper-parameter';
import { type InputQueue } from '../network/input-queue';
import { type HandlerEnd, type HandlerPrograms } from './handler-programs';

export class UsermodeHelpers implements Helpers {
  private parameter = (): string | undefined => undefined;

  /** `initial`: a program, or `disabled`. */
  constructor(
    private readonly queue: InputQueue,
    private readonly initial: string,
    private readonly runHandler: HandlerPrograms['run'],
  ) {}

  /** From now on the program is the one that the parameter's file in this run directory names. */
  publish(runDirectory: string, isFirstWorker: boolean): void {
    this.parameter = publishHelper(runDirectory, isFirstWorker ? this.initial : undefined);
  }
  get program(): string {
    return this.parameter() ?? this.initial;
  }

  run(
    command: string,
    resourceName: string,
    environment: Readonly<Record<string, string>>,
    waiter: HelperWaiter,
  ): void {
    const { program } = this;
    const done = (end: HandlerEnd = [0, 0]): void => this.queue.later(() => waiter.onHelperDone(...end));
    if (program === 'disabled') done();
    else void this.runHandler(program, command, resourceName, environment).then(done);
  }
}
