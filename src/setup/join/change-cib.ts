/** Creates, replaces and deletes objects of Pacemaker: with crmsh if the node has it, else with Pacemaker's own tools. */
import fs from 'node:fs';
import path from 'node:path';
import { runDirectoryPath } from '../../host-files/run-directory';
import { below, type CibElement, configurationOf, constraintsOf, idOf, namedBy } from '../../diagnosis/cib';
import { constraintXml, element, membersAmong, resourceXml } from './crm-to-xml';
import { isInstalled, run } from '../../command/programs';

export const hasCrmsh = (): boolean => isInstalled('crm');

/** For an administrator to type. */
export const deleteCommand = (id: string): string =>
  hasCrmsh() ? `crm configure delete ${id}` : `pcs resource delete ${id}`;

/** Each is a command without its last argument, and the contents of the file which that names. */
type Load = readonly [command: readonly [string, ...string[]], content: string];

/** Throws if a statement cannot be loaded here. `ids`: those of `all` to load. */
export function loadsOf(
  ids: readonly string[],
  all: ReadonlyMap<string, string>,
  cib: CibElement | undefined,
): Load[] {
  const statements = ids.map((id) => all.get(id) ?? '');
  if (ids.length === 0) return [];
  if (hasCrmsh()) return [[['crm', 'configure', 'load', 'update'], `${statements.join('\n')}\n`]];
  const [present, members] = [below(cib && configurationOf(cib)).map(idOf), membersAmong(statements)];
  const objects = ids
    .filter((id) => !members.includes(id))
    .map((id) => {
      const constraint = constraintXml(all.get(id) ?? '');
      return {
        isNew: !present.includes(id),
        isConstraint: constraint !== undefined,
        xml: constraint ?? resourceXml(id, all),
      };
    });
  const added = (isConstraint: boolean): string[] =>
    objects.filter((one) => one.isNew && one.isConstraint === isConstraint).map(({ xml }) => xml);
  // In one piece: without its constraints Pacemaker would start a resource anywhere.
  const addition = element(
    'configuration',
    {},
    element('resources', {}, ...added(false)),
    element('constraints', {}, ...added(true)),
  );
  return [
    ...(objects.some(({ isNew }) => isNew)
      ? [[['cibadmin', '--modify', '--xml-file'], addition] as const]
      : []),
    ...objects
      .filter(({ isNew }) => !isNew)
      .map(({ xml }) => [['cibadmin', '--replace', '--xml-file'], xml] as const),
  ];
}

export function load(loads: readonly Load[]): void {
  const file = path.join(runDirectoryPath(process.env), `pacemaker-objects-${process.pid}`);
  for (const [command, content] of loads) {
    fs.writeFileSync(file, content, { mode: 0o600 });
    run(...command, file);
    fs.rmSync(file);
  }
}

export const objectsAmong = (
  cib: CibElement,
  ids: readonly string[],
  ...tags: readonly string[]
): CibElement[] => below(configurationOf(cib), ...tags).filter((one) => ids.includes(idOf(one)));

export const constraintsNaming = (cib: CibElement, ids: readonly string[]): CibElement[] =>
  constraintsOf(cib).filter((one) => namedBy(one).some((id) => ids.includes(id)));

/** Stops them first, and also deletes the constraints that name them. */
export function deleteObjects(cib: CibElement, ids: readonly string[]): void {
  const [sets, primitives] = [objectsAmong(cib, ids, 'group', 'clone'), objectsAmong(cib, ids, 'primitive')];
  if (hasCrmsh()) {
    if (sets.length > 0) run('crm', '--wait', 'resource', 'stop', ...sets.map(idOf));
    // Without --force it refuses what still runs.
    if (primitives.length > 0)
      run('crm', '--wait', 'configure', 'delete', ...[...sets, ...primitives].map(idOf));
    return;
  }
  const tops = [...sets, ...primitives.filter((one) => !sets.some(({ children }) => children.includes(one)))];
  for (const one of tops)
    run(
      'crm_resource',
      `--resource=${idOf(one)}`,
      '--meta',
      '--set-parameter=target-role',
      '--parameter-value=Stopped',
    );
  if (tops.length > 0) run('crm_resource', '--wait', '--timeout=300s');
  for (const one of [...constraintsNaming(cib, ids), ...tops])
    run('cibadmin', '--delete', '--xml-text', element(one.tag, { id: idOf(one) }));
}
