/** The chart as Argo CD renders it: without access to the cluster. */
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { withPrograms } from '../programs';

const withHelm = withPrograms('helm');
const CHART = path.join(__dirname, '../../packaging/helm/udrbd');
const render = (...values: string[]) =>
  spawnSync('helm', ['template', 'udrbd', CHART, '--set', ['image=udrbd:1', ...values].join()], {
    encoding: 'utf8',
  });

withHelm.each([
  [[]],
  [['piraeus.cluster.create=false']],
  [['piraeus.cluster.spec.internalTLS.secretName=mine']],
])("it refuses to open LINSTOR's port without TLS: %j", (values) =>
  expect(render(...values)).toMatchObject({ status: 1, stderr: expect.stringContaining('port 3366') }),
);

withHelm('it takes certificates of your own, and renders the same each time', () => {
  const values = ['satelliteTLS', 'cluster.spec.internalTLS'].map(
    (key) => `piraeus.${key}.certManager.name=ca`,
  );
  const { status, stdout } = render(...values);
  expect(status).toBe(0);
  expect(stdout.match(/internalTLS:/g)).toHaveLength(2);
  expect(render(...values).stdout).toBe(stdout);
});

withHelm.each(['piraeus.tlsNamespace=', 'piraeus.hostNetwork=false', 'piraeus.enabled=false'])(
  'it needs none with %s',
  (value) => expect(render(value).status).toBe(0),
);
