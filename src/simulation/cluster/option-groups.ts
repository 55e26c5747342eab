/** Options as drbd.conf has them, by the request that carries them. */
import { findOption, type OptionSpec } from '../../options/catalogue';
import { type OptionValue, parseConfigValue } from '../../options/value';

const CONTEXTS = {
  resource: 'resource_options',
  net: 'show_net_options',
  disk: 'attach',
  peerDevice: 'peer_device_options',
} as const;

export type OptionGroup = keyof typeof CONTEXTS;
export const OPTION_GROUPS = Object.keys(CONTEXTS) as OptionGroup[];

export const optionOf = (group: OptionGroup, name: string): OptionSpec | undefined =>
  findOption(CONTEXTS[group], name);

export function optionValue(group: OptionGroup, name: string, text: string): OptionValue | undefined {
  const option = optionOf(group, name);
  return option && parseConfigValue(option, text);
}
