/**
 * The effective options of the engine's objects: every option has a value, and `ping-int` is spelled `pingInt`. Requests and snapshots
 * use drbdsetup's names, and leave out what was not given. Units and defaults are in options/option-values.ts.
 */
import {
  deviceDefaults,
  diskDefaults,
  netDefaults,
  peerDeviceDefaults,
  resourceDefaults,
} from '../options/option-values';

/** A connection has its name as a field, and RDMA is not supported. */
const NOT_KEPT = ['_name', 'rdma-ctrl-rcvbuf-size', 'rdma-ctrl-sndbuf-size'] as const;

type FieldName<Option> = Option extends 'diskless'
  ? 'intentionalDiskless'
  : Option extends `${infer First}-${infer Rest}`
    ? `${First}${Capitalize<FieldName<Rest>>}`
    : Option;
type Effective<Values> = {
  readonly [
    Option in keyof Values as FieldName<Exclude<Option, (typeof NOT_KEPT)[number]>> & string
  ]: Values[Option];
};

const fieldName = (option: string): string =>
  option === 'diskless'
    ? 'intentionalDiskless'
    : option.replaceAll(/-(.)/g, (_, first: string) => first.toUpperCase());

/** Converts one kind of options: to effective ones, which are `given` over `base` or else over the defaults; and back. */
function conversions<Values extends Record<string, unknown>>(defaults: Values) {
  const names = Object.keys(defaults)
    .filter((option) => !NOT_KEPT.some((name) => name === option))
    .map((option) => [option, fieldName(option)] as const);
  const toGiven = (options: Effective<Values>): Partial<Values> =>
    Object.fromEntries(names.map(([option, field]) => [option, Reflect.get(options, field)])) as Values;
  const toEffective = (given: Partial<Values>, base?: Effective<Values>): Effective<Values> => {
    const all = { ...defaults, ...(base && toGiven(base)), ...given };
    return Object.fromEntries(names.map(([option, field]) => [field, all[option]])) as Effective<Values>;
  };
  return [toEffective, toGiven] as const;
}

export const [resourceOptions, givenResourceOptions] = conversions(resourceDefaults);
export const [netOptions, givenNetOptions] = conversions(netDefaults);
export const [diskOptions, givenDiskOptions] = conversions(diskDefaults);
export const [deviceOptions, givenDeviceOptions] = conversions(deviceDefaults);
export const [peerDeviceOptions, givenPeerDeviceOptions] = conversions(peerDeviceDefaults);

export interface ResourceOptions extends Effective<typeof resourceDefaults> {
  /** The configured options, while these replace them temporarily (restart/await-peer.ts). */
  readonly configured?: ResourceOptions;
}
export type NetOptions = Effective<typeof netDefaults>;
export type DiskOptions = Effective<typeof diskDefaults>;
export type DeviceOptions = Effective<typeof deviceDefaults>;
export type PeerDeviceOptions = Effective<typeof peerDeviceDefaults>;

export const configuredOptions = (options: ResourceOptions): ResourceOptions => options.configured ?? options;

/** The `base` for the options of a request; undefined: the defaults. */
export const keptOptions = <T>(request: { readonly setDefaults: boolean }, present: T): T | undefined =>
  request.setDefaults ? undefined : present;
