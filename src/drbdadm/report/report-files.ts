/** The files of a report that `why --from` reads. The others are for people. */
export const reportFiles = {
  about: 'report.json',
  /** Only from a daemon of ours. */
  state: 'state.json',
  status: 'status.json',
  show: 'show.json',
  /** A line for each peer device: `RESOURCE PEER-NODE-ID VOLUME` and the output of `drbdsetup get-gi`. */
  identifiers: 'get-gi.txt',
  kernelLog: 'dmesg.txt',
} as const;

export interface AboutReport {
  readonly host: string;
  /** Milliseconds since 1970. */
  readonly written: number;
  /** The kernel's log counts from there. */
  readonly booted: number;
}
