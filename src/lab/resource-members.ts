/** Which hosts of a lab have which resource, as they say themselves: one's own drbd.conf may give each host others. */
import { type Json, type LabStatus } from './lab-status';

export interface Member {
  readonly host: string;
  /** Numbers of those it has a disk for. */
  readonly volumes: readonly string[];
  /** Names of those it is to be connected to. */
  readonly peers: readonly string[];
}
export type JsonObject = Exclude<Json, string | number | boolean | null | readonly Json[]>;

export const isList = (json: Json | undefined): json is readonly Json[] => Array.isArray(json);
export const isObject = (json: Json): json is JsonObject =>
  typeof json === 'object' && json !== null && !isList(json);
const objectsIn = (json: Json | undefined): readonly JsonObject[] =>
  isList(json) ? json.filter(isObject) : [];

export function membersByResource({ hosts }: LabStatus): ReadonlyMap<string, readonly Member[]> {
  const all = new Map<string, Member[]>();
  for (const { name: host, resources } of hosts)
    for (const resource of resources.filter(isObject)) {
      const name = String(resource.name);
      const member = {
        host,
        volumes: objectsIn(resource.devices)
          .filter(({ client }) => client !== true)
          .map(({ volume }) => String(volume)),
        peers: objectsIn(resource.connections).map((connection) => String(connection.name)),
      };
      all.getOrInsert(name, []).push(member);
    }
  return all;
}
