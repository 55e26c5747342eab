/**
 * A copied resource file with the old `disk` in it would look like a rename to the daemon, and overwrite the other resource's data.
 * DRBD's rules for a configuration refuse that only where the hosts inherit the disk.
 */
import { type Config } from '../../config/model';
import { type Plan, type Step } from '../planning/plan';

interface Use {
  readonly name: string;
  readonly disk: string | undefined;
}

/** `drbdsetup attach MINOR DISK ...`, or a `create-md`. */
function disksTakenBy(step: Step): Use[] {
  if (step.kind === 'create-md') return [{ name: step.create.resource, disk: step.disk }];
  const isAttach = step.kind === 'call' && step.call.words[0] === 'attach';
  return isAttach ? [{ name: step.call.resource, disk: step.call.words[2] }] : [];
}

/** Why the plan must not run; undefined if each disk that it takes belongs to one resource. */
export function sharedDiskRefusal({ groups, deferred }: Plan, config: Config): string | undefined {
  const taken = [...groups, ...deferred].flatMap(({ steps }) => steps.flatMap(disksTakenBy));
  if (taken.length === 0) return undefined;
  const uses = config.resources.flatMap(({ name, me }) =>
    (me?.volumes ?? []).map(({ disk }) => ({ name, disk })),
  );
  const users = Map.groupBy(uses, ({ disk }) => disk);
  for (const { name, disk } of taken) {
    const other = users.get(disk)?.find((use) => use.name !== name);
    if (other !== undefined && disk !== 'none')
      return `${name}: ${disk} is also the disk of ${other.name} on this host, and the two would overwrite each other. Nothing was done: correct 'disk' in the configuration.`;
  }
  return undefined;
}
