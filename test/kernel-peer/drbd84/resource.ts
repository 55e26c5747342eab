/** The drbd.conf of a pair, as it is written for DRBD 8.4: no node ids, and a `syncer` section. */

/** Statements by their keyword; '' for one without a value. */
type Section = Readonly<Record<string, string | number>>;

export interface Options {
  readonly protocol?: 'A' | 'B' | 'C';
  readonly net?: Section;
  readonly disk?: Section;
  readonly syncer?: Section;
  readonly handlers?: Section;
  /** /dev/vdb holds the meta-data of /dev/vda, or a second volume. */
  readonly secondDisk?: 'meta-data' | 'volume';
}

/** An emulated kernel on a busy machine answers late, and must not be taken for dead. */
export const PATIENT_NET = {
  'connect-int': 1,
  'socket-check-timeout': 2,
  'ping-timeout': 300,
  timeout: 600,
  'ko-count': 0,
};
const FAST_SYNCER = { rate: '100M', 'c-plan-ahead': 0, 'c-min-rate': 0 };

export const section = (name: string, statements: Section = {}): string =>
  `${name} { ${Object.entries(statements)
    .map(([keyword, value]) => `${keyword} ${value};`)
    .join(' ')} }`;

function volumes({ secondDisk }: Options): string {
  const first = { device: '/dev/drbd0', disk: '/dev/vda', 'meta-disk': 'internal' };
  const second = { device: '/dev/drbd1', disk: '/dev/vdb', 'meta-disk': 'internal' };
  if (secondDisk === 'volume') return `${section('volume 0', first)} ${section('volume 1', second)}`;
  return `device /dev/drbd0; disk /dev/vda; meta-disk ${secondDisk === 'meta-data' ? '/dev/vdb' : 'internal'};`;
}

export function resourceText(options: Options): string {
  return `resource r0 {
  protocol ${options.protocol ?? 'C'};
  ${section('syncer', { ...FAST_SYNCER, ...options.syncer })}
  ${section('net', { ...PATIENT_NET, ...options.net })}
  ${section('disk', options.disk)}
  ${section('handlers', options.handlers)}
  on alpha { ${volumes(options)} address 10.0.0.1:7789; }
  on beta { ${volumes(options)} address 10.0.0.2:7789; }
}`;
}
