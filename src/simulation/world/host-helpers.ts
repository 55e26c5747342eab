import { type Helpers } from '../../engine/ports';
import { type HostLife } from './host-life';
import { type World } from './world';

/** What a helper program answers: an exit code and how long it takes (milliseconds). */
export interface HelperAnswer {
  readonly exitCode: number;
  readonly takes: number;
}
export interface HelperCall {
  readonly command: string;
  readonly resourceName: string;
  readonly environment: Readonly<Record<string, string>>;
}
/** Decides what helper programs do; undefined: exit code 0 after 5 ms. */
export type HelperScript = (call: HelperCall) => HelperAnswer | undefined;

/** Helper programs that follow a script. */
export function scriptedHelpers(life: HostLife, world: World, script: HelperScript): Helpers {
  return {
    program: '/sbin/drbdadm',
    run(command, resourceName, environment, waiter) {
      const { exitCode, takes } = script({ command, resourceName, environment }) ?? { exitCode: 0, takes: 5 };
      world.later(takes, () => life.input(() => waiter.onHelperDone(exitCode, exitCode << 8)));
    },
  };
}
