/** What the dashboard's server sends to its page. Types only. */
import { type Report, type ReportFinding } from '../health/report';

/** Rates since the sample before. A latency is null where no such request was completed. */
export interface Sample {
  /** Seconds since 1970. */
  readonly at: number;
  readonly readBytes: number;
  readonly writeBytes: number;
  readonly readMs: number | null;
  readonly writeMs: number | null;
  readonly flushMs: number | null;
}

export interface Detail {
  readonly name: string;
  /** With its own texts and commands, which the report has only for the first of several resources. */
  readonly findings: readonly ReportFinding[];
  readonly samples: readonly Sample[];
  /** The latest first. */
  readonly events: readonly { readonly at: number; readonly host: string; readonly text: string }[];
}

export interface PageState {
  /** Absent until the nodes have answered once. */
  readonly report?: Report | undefined;
  /** Of the report. */
  readonly ageSeconds: number;
  /** Why the last look has failed. */
  readonly failure?: string | undefined;
  /** Of the resource that the page has asked for. */
  readonly detail?: Detail | undefined;
}
