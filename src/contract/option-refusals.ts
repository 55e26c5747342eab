/** What is refused for its options alone (engine.md 9.7). The engine refuses by these rules, and `drbdadm check` reports by them. */
import { type DeviceOptions, type NetOptions } from '../options/option-values';
import { ErrorCode } from './codes';

export interface OptionRefusal {
  /** The option to change. */
  readonly option: string;
  readonly code: number;
  /** The info text of the reply, where the code does not say it all. */
  readonly info?: string;
}

export interface KnownDigests {
  hasHash(algorithm: string): boolean;
  hasHmac(algorithm: string): boolean;
}

const invalid = (option: string, info: string): OptionRefusal => ({
  option,
  code: ErrorCode.InvalidRequest,
  info,
});

const MAX_RESOURCE_NAME = 127;
const MAX_CONNECTION_NAME = 63;

export const resourceNameRefusal = (name: string): OptionRefusal | undefined =>
  name === '' || name.length > MAX_RESOURCE_NAME || name === 'all' || /[\s/]/.test(name)
    ? invalid('resource', 'invalid resource name')
    : undefined;

export function connectionNameRefusal(name: string): OptionRefusal | undefined {
  if (name === '') return invalid('_name', 'name missing');
  // eslint-disable-next-line no-control-regex -- the rule itself speaks of control characters
  if (name.length > MAX_CONNECTION_NAME || name === 'all' || /[\u0000-\u0020\u007f/]/.test(name))
    return invalid('_name', 'invalid name (disallowed: ascii control, space, slash)');
  return undefined;
}

const hashes = [
  ['data-integrity-alg', ErrorCode.IntegrityAlgorithm],
  ['csums-alg', ErrorCode.CsumsAlgorithm],
  ['verify-alg', ErrorCode.VerifyAlgorithm],
] as const;

/** All of them, in the order in which the kernel module checks. An absent option has its default. */
export function netOptionRefusals(options: NetOptions, digests: KnownDigests): readonly OptionRefusal[] {
  const {
    transport = '',
    protocol = 'C',
    'on-congestion': onCongestion = 'block',
    'cram-hmac-alg': hmac = '',
  } = options;
  const found: OptionRefusal[] = [];
  if (transport !== '' && transport !== 'tcp')
    found.push({
      option: 'transport',
      code: ErrorCode.CreateTransport,
      info: `transport ${transport} is not supported: udrbd has only tcp`,
    });
  if (options['allow-two-primaries'] === true && protocol !== 'C')
    found.push({ option: 'allow-two-primaries', code: ErrorCode.NotProtocolC });
  if (protocol === 'A' && options.fencing === 'resource-and-stonith')
    found.push({ option: 'fencing', code: ErrorCode.StonithAndProtocolA });
  if (onCongestion !== 'block' && protocol !== 'A')
    found.push({ option: 'on-congestion', code: ErrorCode.CongestionNotProtocolA });
  if (hmac !== '' && !digests.hasHmac(hmac))
    found.push({
      option: 'cram-hmac-alg',
      code: ErrorCode.AuthAlgorithm,
      info: `failed to allocate ${hmac} for cram-hmac-alg`,
    });
  for (const [option, code] of hashes) {
    const algorithm = options[option] ?? '';
    if (algorithm !== '' && !digests.hasHash(algorithm)) found.push({ option, code });
  }
  return found;
}

export const BLOCK_SIZES: readonly number[] = [512, 1024, 2048, 4096];
const NOT_CONFIGURED = 0xffffffff;

export function deviceOptionRefusal(options: DeviceOptions): OptionRefusal | undefined {
  const { 'block-size': blockSize = 512, 'discard-granularity': granularity = NOT_CONFIGURED } = options;
  if (!BLOCK_SIZES.includes(blockSize))
    return invalid('block-size', 'block_size not 512, 1024, 2048, or 4096');
  if (granularity !== NOT_CONFIGURED && granularity % blockSize !== 0)
    return invalid('discard-granularity', 'discard_granularity must be 0 or a multiple of block_size');
  return undefined;
}
