/** `cbt-start` and `cbt-dump`, whose options become arguments of their back ends (drbdadm.md 7.7). */
import { drbdmetaCall, drbdsetupCall, minorOf } from './calls';
import { type Step } from './plan';
import { type VolumeScope } from './scope';

function valueOf({ settings }: VolumeScope, option: string): string | undefined {
  const start = `--${option}=`;
  return settings.texts.find(({ text }) => text.startsWith(start))?.text.slice(start.length);
}

const lacks = ({ resource }: VolumeScope, what: string): readonly Step[] => [
  { kind: 'complain', lines: [`${resource.name}: ${what}`], code: 20 },
];

export function startTracking(scope: VolumeScope): readonly Step[] {
  const id = valueOf(scope, 'id');
  if (id === undefined) return lacks(scope, 'cbt-start needs --id={bookmark id}');
  const words = ['cbt-start', String(minorOf(scope.volume)), id];
  return [{ kind: 'call', call: drbdsetupCall({ words, resource: scope.resource.name, limit: 'medium' }) }];
}

/** Of a snapshot, so no minor is named, and no disk of the configuration. */
export function dumpChanges(scope: VolumeScope): readonly Step[] {
  const [meta, data] = [valueOf(scope, 'md-snapshot'), valueOf(scope, 'data-snapshot')];
  if (meta === undefined) return lacks(scope, 'cbt-dump needs --md-snapshot={device}');
  const options = ['start-offset', 'max-extents', 'mode'].flatMap((name) => {
    const value = valueOf(scope, name);
    return value === undefined ? [] : [`--${name}=${value}`];
  });
  if (data !== undefined) options.push('--data-device', data);
  const call = drbdmetaCall(scope.settings, scope.resource, scope.volume, 'cbt-dump', {
    options,
    limit: 'medium',
  });
  return [{ kind: 'call', call: { ...call, words: call.words.with(0, '-').with(2, meta) } }];
}
