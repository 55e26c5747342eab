/** A `secondary` that is refused changes nothing, not even what the last close will do. */
import { StateCode } from '../../../src/contract/codes';
import { Role } from '../../../src/contract/states';
import { twoInSync } from './two-hosts';

test.each([
  ['by command stays Primary', true, Role.Primary],
  ['by an open is demoted', false, Role.Secondary],
])('after a refused demotion, a node that was promoted %s at the last close', (_, isByCommand, role) => {
  const { world, a } = twoInSync(1);
  if (!isByCommand) a.secondary();
  const writer = a.open(true);
  expect(a.request({ command: 'secondary', resource: 'r0', force: false }).code).toBe(StateCode.DeviceInUse);
  a.machine.input(() => writer.close());
  world.run(1000);
  expect(a.engine.resources.get('r0')?.now.role).toBe(role);
});
