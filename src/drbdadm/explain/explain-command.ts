/** `explain RES [OPTION]`: what is in effect on this host, and where it was written. */
import { type OptionList, type OptionSetting, type Resource } from '../../config/model';
import { type OptionGroup } from '../../options/option-spec';

export interface OptionScope {
  readonly name: string;
  readonly options: OptionList;
  /** What may be set there. */
  readonly groups: readonly OptionGroup[];
}

export function optionScopes(resource: Resource): readonly OptionScope[] {
  const { options } = resource;
  const base: OptionScope[] = [
    { name: 'options', options: options.resource, groups: ['resource'] },
    { name: 'startup', options: options.startup, groups: ['startup'] },
    { name: 'handlers', options: options.handlers, groups: ['handlers'] },
  ];
  const volumes = (resource.me?.volumes ?? []).map((volume): OptionScope => ({
    name: `volume ${volume.vnr} disk`,
    options: [...volume.diskOptions, ...volume.deviceOptions],
    groups: ['device-disk', 'device'],
  }));
  const connections = resource.connections
    .filter((connection) => !connection.ignore)
    .flatMap((connection): readonly OptionScope[] => {
      const peer = connection.name ?? connection.peer?.names.join('_') ?? '';
      const devices = connection.peerDevices.map((device): OptionScope => ({
        name: `connection ${peer} volume ${device.vnr} disk`,
        options: device.options,
        groups: ['peer-device'],
      }));
      const net = { name: `connection ${peer} net`, options: connection.netOptions };
      return [{ ...net, groups: ['connection'] }, ...devices];
    });
  return [...base, ...volumes, ...connections];
}

export const writtenValue = ({ name, value }: OptionSetting): string =>
  name === 'shared-secret' ? '(secret)' : value;

export function optionPlace(option: OptionSetting): string {
  if (option.implied) return 'implied';
  return `${option.origin.file}:${option.origin.line}${option.inherited ? ' (inherited)' : ''}`;
}

/** One line an option: section, name, value, place. Undefined: the option is set nowhere. */
export function explainResource(resource: Resource, wanted: string | undefined): string | undefined {
  const rows = optionScopes(resource).flatMap((scope) =>
    scope.options
      .filter((option) => wanted === undefined || option.name === wanted)
      .map((option) => [scope.name, option.name, writtenValue(option), optionPlace(option)] as const),
  );
  if (rows.length === 0) return wanted === undefined ? '' : undefined;
  const width = (column: 0 | 1 | 2): number => Math.max(...rows.map((row) => row[column].length));
  const widths = [width(0), width(1), width(2)] as const;
  return rows
    .map(
      (row) =>
        `${row[0].padEnd(widths[0])}  ${row[1].padEnd(widths[1])}  ${row[2].padEnd(widths[2])}  ${row[3]}\n`,
    )
    .join('');
}
