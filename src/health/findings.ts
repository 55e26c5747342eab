/** The one list of findings about a resource. `udrbd status`, `why --cluster`, the dashboard and the notifications render it. */
import { diagnoseHost } from '../diagnosis/diagnose';
import { type Finding, Weight } from '../diagnosis/finding';
import { type ClusterAnswers, type ClusterFinding } from './answers';
import { nodeFindings } from './node-findings';
import { serviceFindings } from './service-findings';
import { upkeepFindings } from './upkeep-findings';

/** What only the comparison of all nodes with the resource file shows. */
export const clusterFindings = (answers: ClusterAnswers): ClusterFinding[] => [
  ...serviceFindings(answers),
  ...nodeFindings(answers),
  ...upkeepFindings(answers),
];

/** With those of each node by itself. Worst first. */
export const allFindings = (answers: ClusterAnswers): ClusterFinding[] =>
  [
    ...clusterFindings(answers),
    ...answers.hosts.flatMap((state) => diagnoseHost(state).map((one) => ({ ...one, host: state.host }))),
  ].sort((a, b) => b.weight - a.weight);

/** A resync counts, because a copy is missing until it ends. A verify takes nothing away. */
export const isProblem = ({ id, weight }: Finding): boolean => weight > Weight.Note && id !== 'verify';
