/** Who has a device open, as `held open by` messages name them. */
export interface DeviceOpener {
  readonly resource: string;
  readonly volume: number;
  readonly minor: number;
  readonly command: string;
  /** 0: no process, as for a mounted file system. */
  readonly pid: number;
  readonly writable: boolean;
  /** Milliseconds since 1970. */
  readonly since: number;
}

export const openerName = ({ command, pid }: DeviceOpener): string =>
  pid === 0 ? command : `${command} (pid ${pid})`;

export function byResource(openers: readonly DeviceOpener[]): ReadonlyMap<string, readonly DeviceOpener[]> {
  const groups = new Map<string, DeviceOpener[]>();
  for (const opener of openers) groups.set(opener.resource, [...(groups.get(opener.resource) ?? []), opener]);
  return groups;
}
