import { type ReportFinding } from '../../health/report';

export interface Message {
  readonly subject: string;
  readonly text: string;
  /** One line for each problem, the worst first, for a service that does not take all of `text`. */
  readonly headlines: readonly string[];
  readonly begun: readonly ReportFinding[];
  readonly ended: readonly Pick<ReportFinding, 'title' | 'resources' | 'hosts'>[];
}
