/** What `apply`, `remove` and `why` make of a real configuration of Pacemaker. */
import fs from 'node:fs';
import path from 'node:path';
import { diagnoseHost } from '../../src/diagnosis/diagnose';
import { below, type CibElement, idOf, managementOf, parseCib } from '../../src/diagnosis/cib';
import { managerFiles } from '../../src/setup/init/manager-files';
import { changedCluster, newCluster } from '../../src/setup/init/plan-cluster';
import { constraintXml, resourceXml } from '../../src/setup/join/crm-to-xml';
import { crmStatements, whatToLoad } from '../../src/setup/join/pacemaker-resources';
import { deletionIn } from '../../src/setup/remove/undo-managers';

const xml = fs.readFileSync(path.join(__dirname, '../../fixtures/init/configuration.xml'), 'utf8');
const nothing = { node: [], tiebreaker: [], disk: [], service: [], remove: [] };
const cluster = newCluster(
  {
    ...{ ...nothing, name: 'db', node: [1, 2, 3].map((n) => `n${n}=192.0.2.${n}`), disk: ['/d'] },
    ...{ manager: 'pacemaker', mount: '/var/lib/postgresql', service: ['postgresql@17-main'] },
  },
  { minor: 0, port: 7789 },
  '/etc',
);
const crm = managerFiles(cluster)['.crm'] ?? '';
const statements = crmStatements(crm);

test('only what has changed in the file is loaded again', () => {
  const loaded = (one: typeof cluster, wanted: string, cib = xml): string[] =>
    whatToLoad(one, { wanted, applied: crm, cib: parseCib(cib) }).changes.flatMap(({ ids }) => ids);
  expect(loaded(cluster, crm, '<configuration/>')).toEqual([...statements.keys()]);
  expect(loaded(cluster, crm, xml.replaceAll('Started', 'Stopped'))).toEqual([]);
  expect(loaded(changedCluster({ ...nothing, tiebreaker: ['n4=192.0.2.4'] }, cluster), crm)).toEqual([
    'nodes-db',
  ]);
  expect(loaded(cluster, crm.replace('options=_netdev', 'options=noatime'))).toEqual(['fs-db']);
  const without = parseCib(xml.replace(/<rsc_order .*/, ''));
  expect(whatToLoad(cluster, { wanted: crm, applied: crm, cib: without })).toMatchObject({
    changes: [],
    missing: ['after-db'],
  });
});

test('a replacement names the values that it drops, and a file that has lost objects is refused', () => {
  const texts = (wanted: string): string[] =>
    whatToLoad(cluster, { wanted, applied: crm, cib: parseCib(xml) }).changes.map(({ text }) => text);
  expect(texts(crm.replace('options=_netdev', 'options=noatime'))).toEqual([
    'replace fs-db in Pacemaker, as db.crm says, which drops options=_netdev and start timeout=999s',
  ]);
  expect(() => texts(crm.replace(/^order.*/m, ''))).toThrow('db.crm lacks after-db');
});

test.each([
  ['<crm_config><set><nvpair name="maintenance-mode" value="true"/></set></crm_config>', 'maintenance mode'],
  [
    '<nodes><node uname="n2"><set><nvpair name="maintenance" value="on"/></set></node></nodes>',
    'n2 in maintenance',
  ],
  [
    '<group id="services-db"><set><nvpair name="is-managed" value="false"/></set></group>',
    'not manage services-db',
  ],
])('a removal knows that Pacemaker would stop nothing: %s', (part, reason) => {
  const holdIn = (text: string): string | undefined =>
    deletionIn(parseCib(text), [...statements.keys()]).hold?.reason;
  expect(holdIn(xml)).toBeUndefined();
  expect(holdIn(xml.replace('<configuration>', `$&${part}`))).toContain(reason);
});

test('without crmsh the objects are those that crmsh makes', () => {
  const meaning = ({
    tag,
    attributes: { id: _, 'boolean-op': __, ...rest },
    children,
  }: CibElement): object => ({
    ...{ tag, rest },
    children: children.map(meaning),
  });
  const real = below(parseCib(xml.replace(/.*target-role.*/g, '').replace('999s', '240s')));
  for (const [id, statement] of statements) {
    const own = parseCib(constraintXml(statement) ?? resourceXml(id, statements)).children;
    expect(own.map(meaning)).toEqual(real.filter((one) => idOf(one) === id).map(meaning));
  }
  expect(statements.size).toBe(9);
  expect(() => constraintXml('property maintenance-mode=true')).toThrow('Use pcs');
});

test('a removal names what is tied to the resource', () => {
  const tied =
    '<rsc_colocation id="address-with-db" score="INFINITY" rsc="address-db" with-rsc="services-db"/>';
  const { texts, warnings } = deletionIn(parseCib(xml.replace('</constraints>', `${tied}$&`)), [
    ...statements.keys(),
  ]);
  expect(texts[1]).toBe('delete the constraint address-with-db, which ties address-db and services-db');
  expect(warnings).toEqual([expect.stringMatching(/^address-db is tied/)]);
});

test.each([
  ['nothing', xml, 'not up'],
  [
    'a stop',
    xml.replaceAll('Started', 'Stopped'),
    'not up: stopped by Pacemaker; services stopped by Pacemaker',
  ],
  [
    'standby',
    xml.replace(
      'uname="n2"/>',
      'uname="n2"><instance_attributes><nvpair name="standby" value="on"/></instance_attributes></node>',
    ),
    'not up: stopped by Pacemaker',
  ],
  [
    'a failed start',
    `${xml}<status><node_state uname="n2"><nvpair name="fail-count-drbd-db#start_0" value="INFINITY"/></node_state></status>`,
    'not up; given up by Pacemaker',
  ],
])('why knows of %s', (_, text, titles) => {
  const pacemaker = managementOf(parseCib(text), 'db', 'n2');
  const findings = diagnoseHost({ name: 'db', host: 'n2', events: [], pacemaker });
  expect(findings.map(({ title }) => title).join('; ')).toBe(titles);
});
