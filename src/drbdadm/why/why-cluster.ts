/** `why --cluster` and `why --from`: the answers of all hosts become one plan for each resource. */
import { type ClusterPlan, planCluster, type Wishes } from '../../diagnosis/cluster/cluster-plan';
import { ClusterView } from '../../diagnosis/cluster/cluster-view';
import { drbdadm } from '../../diagnosis/commands';
import { listed } from '../../diagnosis/finding';
import { type ClusterAnswers } from '../../health/answers';
import { clusterText } from './cluster-text';
import { WhyError } from './why-error';
import { statusOf, whyJson } from './why-json';

/** A misspelt name must not be taken for no wish at all. */
export function checkWishes(resources: readonly ClusterAnswers[], { gone, keep }: Wishes): void {
  const known = new Set(
    resources.flatMap(({ hosts, silent }) => [...hosts, ...silent].map(({ host }) => host)),
  );
  const stranger = [...gone, ...(keep === undefined ? [] : [keep])].find((host) => !known.has(host));
  if (stranger !== undefined)
    throw new WhyError(`'${stranger}' is not one of the hosts ${listed([...known])}.`);
  for (const { name, hosts } of resources) {
    const connected = hosts
      .flatMap(({ resource }) => resource?.connections ?? [])
      .filter(({ paths }) => paths.some((path) => path.established));
    const alive = gone.find(
      (host) => hosts.some((one) => one.host === host) || connected.some((one) => one.name === host),
    );
    if (alive !== undefined) throw new WhyError(`${alive} is not gone: it answers for ${name}.`);
    if (keep === undefined) continue;
    if (resources.length > 1) throw new WhyError('--keep chooses the data of one resource: name it.');
    const [view, kept] = [new ClusterView(name, hosts), hosts.find(({ host }) => host === keep)];
    const isEmpty =
      kept === undefined || kept.configured?.volumes.some(({ hasDisk }) => !hasDisk) || !view.hasData(kept);
    if (isEmpty && (kept === undefined || hosts.some((host) => view.hasData(host))))
      throw new WhyError(`--keep ${keep}: no data of ${name} was seen on that host.`);
  }
}

interface Telling {
  readonly wishes: Wishes;
  readonly isJson: boolean;
  /** Resources were named: those that are well are told, too. */
  readonly isNamed: boolean;
  readonly isFromReports: boolean;
  readonly columns: number;
}

export function tellCluster(resources: readonly ClusterAnswers[], telling: Telling): string {
  const { wishes, columns } = telling;
  const planOf = ({ name, hosts, silent }: ClusterAnswers): ClusterPlan =>
    planCluster(name, hosts, silent, wishes);
  if (telling.isJson) return whyJson(resources, planOf);
  const flags = [
    ...wishes.gone.map((host) => `--gone=${host}`),
    ...(wishes.keep === undefined ? [] : [`--keep=${wishes.keep}`]),
  ];
  const again = (name: string): string =>
    telling.isFromReports ? 'with new reports.' : drbdadm('why', '--cluster', ...flags, name);
  const told = resources.filter((answers) => telling.isNamed || statusOf([answers], true) !== 'ok');
  const texts = told.map((answers) => clusterText(answers, planOf(answers), again(answers.name), columns));
  const count = `${resources.length - told.length} of ${resources.length} resources are as they should be.\n`;
  return [...texts, ...(telling.isNamed ? [] : [count])].join('\n');
}
