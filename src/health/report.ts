/** The state of a cluster as `udrbd status --json` prints it, and as the dashboard gets it. Types only. */

export type Severity = 'critical' | 'warning' | 'note';
export type Health = 'critical' | 'warning' | 'ok';

export interface ReportStep {
  readonly host: string;
  readonly first?: string | undefined;
  readonly command: string;
  readonly effect: string;
}

/** One finding, or the same finding about several resources or on several nodes. The texts are those of the first. */
export interface ReportFinding {
  readonly id: string;
  readonly status: Severity;
  readonly title: string;
  readonly meaning: string;
  readonly since?: string | undefined;
  readonly resources: readonly string[];
  readonly hosts: readonly string[];
  readonly steps: readonly ReportStep[];
}

export interface Copy {
  readonly host: string;
  /** `unknown` for a node that does not answer, `down` where the resource is not up. */
  readonly role: string;
  /** The worst of its volumes. */
  readonly disk: string;
  readonly resync?:
    | { readonly from: string; readonly percent: number; readonly secondsLeft?: number | undefined }
    | undefined;
}

export interface ReportResource {
  readonly name: string;
  readonly status: Health;
  readonly primaries: readonly string[];
  readonly manager?: string | undefined;
  /** The mount, the floating address and the systemd units. */
  readonly services: readonly {
    readonly kind: string;
    readonly name: string;
    readonly runsOn: readonly string[];
  }[];
  readonly copies: readonly Copy[];
  readonly goodCopies: number;
  readonly wantedCopies: number;
  readonly sizeBytes: number;
  /** Of the mounted file system, as `df` counts. */
  readonly usedPercent?: number | undefined;
  readonly backupFolder?: string | undefined;
  readonly lastBackup?: string | undefined;
  readonly lastScrub?: string | undefined;
}

export interface ReportNode {
  readonly name: string;
  readonly state: 'up' | 'drained' | 'silent';
  readonly primaryOf: number;
}

/** Of the resources that both nodes have, so many are connected. */
export interface Link {
  readonly between: readonly [string, string];
  readonly connected: number;
  readonly resources: number;
}

export interface Report {
  readonly status: Health;
  readonly time: string;
  readonly problems: readonly ReportFinding[];
  readonly notes: readonly ReportFinding[];
  readonly nodes: readonly ReportNode[];
  readonly links: readonly Link[];
  readonly resources: readonly ReportResource[];
}
