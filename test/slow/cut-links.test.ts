/**
 * What LINBIT's scenarios do with packet filters as root, on a lab: quorum, quorum-isolate-primary, resync-reconciliation,
 * outdate, quorum-suspended-cancel, quorum-tiebreaker.
 */
import { block } from '../e2e/lab-driver';
import { LabUser } from '../e2e/lab-user';

const user = new LabUser();
beforeAll(async () => {
  const options = ['quorum=majority', 'on-no-quorum=io-error', 'ping-int=1', 'ping-timeout=30'];
  const words = options.flatMap((option) => ['--option', option]);
  await user.must('up', '--hosts', '3', '--size', '8M', ...words);
});
afterAll(() => user.leave(''));

const well = ['disk=UpToDate', 'replication=Established'];
const on = (host: string, ...words: readonly string[]): Promise<string> =>
  user.must('exec', host, '--', ...words);

test('a Primary that is cut off gets errors, the others go on, and it takes over what they have', async () => {
  await on('alpha', 'drbdadm', 'primary', 'r0');
  const lost = await user.open('alpha');
  await lost.write(0, block(1));
  await user.must('partition', 'alpha', '/', 'beta', 'gamma');
  await user.until(
    'alpha.quorum=false',
    'beta.alpha.connection=Connecting',
    'gamma.alpha.connection=Connecting',
  );
  await expect(lost.write(0, block(2))).rejects.toThrow('I/O error');
  await lost.close();
  await on('beta', 'drbdadm', 'primary', 'r0');
  await user.write('beta', 4096, block(3));
  await on('alpha', 'drbdadm', 'secondary', '--force', 'r0');
  await user.must('heal');
  await user.until(...well, 'quorum=true');
  await on('beta', 'drbdadm', 'secondary', 'r0');
  const bytes = await user.read('alpha', 0, 8192);
  expect([bytes[0], bytes[4096]]).toEqual([1, 3]);
});

test('a write that waits for quorum ends with an error when nobody wants to wait any more', async () => {
  const setting = (value: string): Promise<string> =>
    on('alpha', 'drbdsetup', 'resource-options', 'r0', `--on-no-quorum=${value}`);
  await setting('suspend-io');
  await on('alpha', 'drbdadm', 'primary', 'r0');
  const client = await user.open('alpha');
  await user.must('partition', 'alpha', '/', 'beta', 'gamma');
  await user.until('alpha.quorum=false', 'alpha.suspended=true');
  const write = client.write(0, block(4)).then(
    () => 'written',
    (error: Error) => error.message,
  );
  await setting('io-error');
  expect(await write).toMatch(/^I\/O error/);
  await client.close();
  await on('alpha', 'drbdadm', 'secondary', '--force', 'r0');
  await user.must('heal');
  await user.until(...well);
});

test('a host without a disk breaks the tie between two with disks', async () => {
  await user.must('remove', 'gamma');
  await user.must('add', 'witness', '--client');
  await user.until(...well, 'connection=Connected');
  await user.must('partition', 'alpha', '/', 'beta', 'witness');
  await user.until('alpha.quorum=false', 'beta.quorum=true');
  await on('beta', 'drbdadm', 'primary', 'r0');
  await user.must('heal');
  await user.until(...well, 'quorum=true', 'beta.r0.role=Primary');
});
