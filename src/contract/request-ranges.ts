/** Refuses a request with a number outside its range. drbdadm checks the numbers of a configuration, but none of a command line. */
import { findOption, type OptionContext } from '../options/catalogue';
import { ErrorCode } from './codes';
import { type ControlCommand, type ControlReply, type ControlRequest } from './requests';

const CONTEXTS: Partial<Record<ControlCommand, OptionContext>> = {
  'new-resource': 'resource_options',
  'resource-options': 'resource_options',
  'new-minor': 'device_options',
  attach: 'attach',
  'disk-options': 'attach',
  'new-peer': 'show_net_options',
  'net-options': 'show_net_options',
  'peer-device-options': 'peer_device_options',
  resize: 'resize_cmd',
  verify: 'verify_cmd',
  invalidate: 'invalidate',
};

/** If they fit into 32 bits, the engine takes these, clamps them, or refuses them with DRBD's own code. */
const LEFT_TO_ENGINE = [
  'al-extents',
  'block-size',
  'congestion-extents',
  'al-stripes',
  'al-stripe-size-kB',
  'resync-after',
  'sync-from-peer-node-id',
];

/** By drbdsetup's names. */
function optionsOf(request: ControlRequest): object {
  if ('options' in request) return request.options;
  if (request.command === 'invalidate') return { 'sync-from-peer-node-id': request.syncFromPeerNodeId };
  if (request.command !== 'resize') return request;
  return { size: request.size, 'al-stripes': request.alStripes, 'al-stripe-size-kB': request.alStripeSize };
}

function outside(name: string, value: number, min: number, max: number, unit = ''): string | undefined {
  if (value >= min && value <= max) return undefined;
  return `${name} is ${value}${unit}, but has to be between ${min}${unit} and ${max}${unit}`;
}

function optionProblem(context: OptionContext, name: string, value: unknown): string | undefined {
  const option = typeof value === 'number' ? findOption(context, name) : undefined;
  if (option?.kind !== 'number' && option?.kind !== 'number-or-symbol') return undefined;
  if (typeof value !== 'number' || value === option.default) return undefined;
  const { min, max, unitLetter } = option;
  if (LEFT_TO_ENGINE.includes(name) && value >= Math.min(min, 0) && value < 2 ** 32) return undefined;
  return outside(name, value, min, max, unitLetter);
}

function problemOf(request: ControlRequest): string | undefined {
  if ('local' in request)
    return outside('the port', Math.max(request.local.port, request.remote.port), 0, 65535);
  const context = CONTEXTS[request.command];
  if (context === undefined) return undefined;
  return Object.entries(optionsOf(request))
    .map(([name, value]) => optionProblem(context, name, value))
    .find((problem) => problem !== undefined);
}

/** Node ids, minors, volumes and the index of meta-data are checked by the engine, which knows those that exist. */
export function rangeRefusal(request: ControlRequest): ControlReply | undefined {
  const problem = problemOf(request);
  return problem === undefined ? undefined : { code: ErrorCode.InvalidRequest, infoTexts: [problem] };
}
