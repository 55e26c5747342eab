/** Options that `up` refuses, by the engine's own rules, and options that the catalogue says do nothing here. */
import { type Config, type OptionList, type Origin, type Resource } from '../../config/model';
import { errorCodeText } from '../../contract/codes';
import {
  connectionNameRefusal,
  deviceOptionRefusal,
  netOptionRefusals,
  type OptionRefusal,
  resourceNameRefusal,
} from '../../contract/option-refusals';
import { knownDigests } from '../../program/digest-names';
import { type Diagnostic } from '../../language/diagnostic';
import { findOption, type OptionContext, whyWithoutEffect } from '../../options/catalogue';
import { defaultText, parseConfigValue } from '../../options/value';
import { error, netOptionsOf, setting, warning } from './review';
import { reviewProxies } from './review-proxies';

/** As the request would have them. */
const valuesOf = (context: OptionContext, options: OptionList): object =>
  Object.fromEntries(
    options.flatMap(({ name, value }) => {
      const spec = findOption(context, name);
      return spec === undefined ? [] : [[name, parseConfigValue(spec, value)]];
    }),
  );

function refused(
  refusal: OptionRefusal | undefined,
  options: OptionList,
  otherwise: Origin,
): readonly Diagnostic[] {
  if (refusal === undefined) return [];
  const written = setting(options, refusal.option);
  const what = written === undefined ? 'this name' : `${refusal.option} ${written.value}`;
  const why = (refusal.info ?? errorCodeText(refusal.code) ?? '').replaceAll(/\s+/g, ' ');
  return [error('refused-option', written?.origin ?? otherwise, `'up' refuses ${what}: ${why}`)];
}

export function reviewRefusals(resource: Resource): readonly Diagnostic[] {
  const { origin, hosts } = resource;
  const ofConnections = netOptionsOf(resource).flatMap((net) => {
    const name = setting(net, '_name');
    const refusals = [
      name && connectionNameRefusal(name.value),
      ...netOptionRefusals(valuesOf('show_net_options', net), knownDigests),
    ];
    return refusals.flatMap((refusal) => refused(refusal, net, origin));
  });
  const ofVolumes = hosts.flatMap(({ volumes }) =>
    volumes.flatMap(({ deviceOptions }) =>
      refused(deviceOptionRefusal(valuesOf('device_options', deviceOptions)), deviceOptions, origin),
    ),
  );
  return [...refused(resourceNameRefusal(resource.name), [], origin), ...ofConnections, ...ofVolumes];
}

function withoutEffect(context: OptionContext, options: OptionList): readonly Diagnostic[] {
  return options.flatMap(({ name, value, origin }) => {
    const spec = findOption(context, name);
    const why = spec && whyWithoutEffect(spec.id);
    if (spec === undefined || why === undefined || value === defaultText(spec)) return [];
    return [warning('option-without-effect', origin, `${name} has no effect in udrbd: ${why}`)];
  });
}

function reviewEffects(resource: Resource): readonly Diagnostic[] {
  const volumes = resource.hosts.flatMap((host) => host.volumes);
  return [
    ...withoutEffect('resource_options', resource.options.resource),
    ...netOptionsOf(resource).flatMap((net) => withoutEffect('show_net_options', net)),
    ...volumes.flatMap(({ diskOptions }) => withoutEffect('attach', diskOptions)),
    ...volumes.flatMap(({ deviceOptions }) => withoutEffect('device_options', deviceOptions)),
    ...withoutEffect(
      'peer_device_options',
      volumes.flatMap(({ peerDeviceOptions }) => peerDeviceOptions),
    ),
  ];
}

/** Each once, however many connections and volumes share its line. */
export function reviewOptions({ resources }: Config): readonly Diagnostic[] {
  const all = resources.flatMap((resource) => [...reviewRefusals(resource), ...reviewEffects(resource)]);
  all.push(...reviewProxies(resources));
  return [...new Map(all.map((diagnostic) => [diagnostic.text, diagnostic])).values()];
}
