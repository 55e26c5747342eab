/** Requests as the daemon passes them on: the range check first, then the engine, which throws here at any defect. */
import * as fc from 'fast-check';
import { ErrorCode } from '../../../src/contract/codes';
import { rangeRefusal } from '../../../src/contract/request-ranges';
import { type ControlRequest } from '../../../src/contract/requests';
import { clientMessageSchema } from '../../../src/contract/schemas';
import { allOptions } from '../../../src/options/catalogue';
import { twoInSync } from './two-hosts';

interface Shape {
  readonly $ref?: string;
  readonly type?: string | string[];
  readonly const?: string;
  readonly enum?: string[];
  readonly anyOf?: Shape[];
  readonly oneOf?: Shape[];
  readonly minimum?: number;
  readonly properties?: Record<string, Shape>;
  readonly required?: string[];
}
const definitions = clientMessageSchema.definitions as Record<string, Shape>;
const EXTREMES = [
  -(2 ** 63),
  -16384,
  -2,
  -1,
  0,
  1,
  31,
  32,
  65536,
  2 ** 31,
  2 ** 32,
  2 ** 41,
  2 ** 53,
  2 ** 63,
];
/** Most requests have to name what exists, or nothing else of them would be looked at. */
const USUAL: Record<string, number> = { minor: 0, volume: 0, peerNodeId: 1, metaIndex: -3, port: 7788 };
const TEXTS: Record<string, string> = {
  resource: 'r0',
  host: '10.0.0.1',
  backingDevice: '/dev/sda',
  metaDevice: '/dev/sda',
};

function numbers(name: string, least = -Infinity): fc.Arbitrary<number> {
  const limits = allOptions().flatMap((one) => (one.name === name && 'min' in one ? [one.min, one.max] : []));
  const extreme = fc.constantFrom(...EXTREMES.filter((value) => value >= least));
  const usual = name in USUAL ? [USUAL[name] ?? 0] : limits;
  return usual.length === 0
    ? extreme
    : fc.oneof(extreme, { weight: 3, arbitrary: fc.constantFrom(...usual) });
}
const isNumber = (shape: Shape): boolean => (shape.anyOf?.[0] ?? shape).type?.includes('integer') === true;

function anyOf(shape: Shape, name = ''): fc.Arbitrary<unknown> {
  if (shape.$ref !== undefined) return anyOf(definitions[shape.$ref.split('/')[2] ?? ''] ?? {}, name);
  if (isNumber(shape)) return numbers(name, shape.minimum);
  if (shape.type === 'boolean') return fc.boolean();
  if (shape.type !== 'object') return fc.constant(shape.const ?? shape.enum?.[0] ?? TEXTS[name] ?? 'other');
  const fields = Object.entries(shape.properties ?? {});
  if (name !== 'options')
    return fc.record(Object.fromEntries(fields.map(([key, field]) => [key, anyOf(field, key)])), {
      requiredKeys: shape.required ?? [],
    });
  const one = fields
    .filter(([, field]) => isNumber(field))
    .map(([key]) => fc.tuple(fc.constant(key), numbers(key)));
  return fc.array(fc.oneof(...one), { maxLength: 3 }).map((entries) => Object.fromEntries(entries));
}

const requests = (definitions.request?.oneOf ?? []).map(
  (shape) => [shape.properties?.command?.const, shape] as const,
);

test.each(requests)('%s with extreme numbers is answered, and no host throws', async (command, shape) => {
  const some = fc.array(anyOf(shape), { minLength: 4, maxLength: 8 }) as fc.Arbitrary<ControlRequest[]>;
  const property = fc.property(some, (drawn) => {
    const { world, a } = twoInSync(1, { 'verify-alg': 'crc32c' });
    const opener = a.open(true);
    if (command === 'attach') a.must({ command: 'detach', minor: 0, force: false, diskless: false });
    for (const request of drawn) {
      expect((rangeRefusal(request) ?? a.request(request, 600_000)).code).toEqual(expect.any(Number));
      a.machine.input(() => opener.write(0, new Uint8Array(4096), false, { onIoDone: () => undefined }));
      world.run(300);
    }
    expect(a.kernelLog()).not.toContain('Invariant violated');
  });
  await fc.assert(property, {
    numRuns: JSON.stringify(shape).includes('Options') || command === 'resize' ? 10 : 2,
  });
});

test('a refusal names the option and its range', () => {
  const flags = { assumePeerHasSpace: false, assumeClean: false };
  expect(rangeRefusal({ command: 'resize', minor: 0, size: -16384, ...flags })).toEqual({
    code: ErrorCode.InvalidRequest,
    infoTexts: ['size is -16384s, but has to be between 0s and 2199023255552s'],
  });
});

test('every default is in its range', () => {
  const options = { 'discard-granularity': 0xffffffff };
  expect(
    rangeRefusal({ command: 'new-minor', resource: 'r0', minor: 0, volume: 0, options }),
  ).toBeUndefined();
});

test('congestion-extents may be below the minimum of drbd.conf, as with the kernel module', () => {
  const refusalOf = (extents: number) =>
    rangeRefusal({
      command: 'net-options',
      resource: 'r0',
      peerNodeId: 1,
      options: { 'congestion-extents': extents },
      setDefaults: false,
    });
  expect(refusalOf(4)).toBeUndefined();
  expect(refusalOf(-1)?.code).toBe(ErrorCode.InvalidRequest);
});
