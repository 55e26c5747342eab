/** Two Primaries, fencing and policies with a kernel with DRBD 8.4, and what such a peer rules out. */
import { until } from '../../until';
import { logs, piece, shows, SIDES, withDrbd84 } from '../drbd84/pair';

const scenario = withDrbd84();

const [ONE, OTHER] = [piece('one', 0, 2048), piece('other', 8192, 2048)];

scenario('two Primaries write at the same time', async (pair) => {
  await pair.ready({ net: { 'allow-two-primaries': '' } });
  await pair.promote('the kernel');
  await pair.udrbd.sh('drbdadm primary r0');
  await pair.bothShow(/ro:Primary\/Primary/);
  await Promise.all([pair.kernel.write(ONE), pair.udrbd.write(OTHER)]);
  expect([await pair.kernel.reads(OTHER), await pair.udrbd.reads(ONE)]).toEqual([true, true]);
  pair.expectEqualDisks([ONE, OTHER]);
  await pair.expectNoReconnect();
});

scenario('a second Primary is refused on either side', async (pair) => {
  // Before it refuses, a node waits for ping-timeout.
  await pair.ready({ net: { 'ping-timeout': 100 } });
  for (const side of SIDES) {
    const [primary, secondary] = await pair.promote(side);
    const { status, stderr } = await secondary.ask('drbdadm primary r0');
    expect([status, stderr]).toEqual([11, expect.stringContaining('Multiple primaries not allowed')]);
    await primary.sh('drbdadm secondary r0');
  }
});

scenario('the protocol changes while both are connected', async (pair) => {
  await pair.ready({ protocol: 'A' });
  await pair.configure({ protocol: 'C' });
  for (const node of pair.from('udrbd')) await node.sh('drbdadm adjust r0');
  await pair.bothShow(/UpToDate C r/);
  const [primary] = await pair.promote('udrbd');
  await primary.write(ONE);
  pair.expectEqualDisks([ONE]);
  await pair.expectNoReconnect();
});

for (const side of SIDES) {
  scenario(`${side} fences a lost peer, which is outdated and refuses promotion`, async (pair) => {
    await pair.ready({ disk: { fencing: 'resource-only' }, handlers: { 'outdate-peer': '"exit 4"' } });
    const [primary, secondary] = await pair.promote(side);
    await pair.cut();
    await shows(primary, /ds:UpToDate\/Outdated/);
    await secondary.sh('drbdadm outdate r0');
    expect((await secondary.ask('drbdadm primary r0')).stderr).toContain('Need access to UpToDate data');
    await primary.write(ONE);
    pair.cluster.network.repair();
    expect(await pair.resyncTo(secondary)).toBe(2048);
    pair.expectEqualDisks([ONE]);
  });

  scenario(`with fencing, ${side} is outdated when it disconnects from a Primary`, async (pair) => {
    await pair.ready({ disk: { fencing: 'resource-only' }, handlers: { 'fence-peer': '"exit 1"' } });
    const [primary, secondary] = await pair.promote(side === 'udrbd' ? 'the kernel' : 'udrbd');
    await secondary.sh('drbdadm disconnect r0');
    await shows(secondary, /ds:Outdated\//);
    await shows(primary, /ds:UpToDate\/Outdated/);
  });

  scenario(`after-sb-1pri lets ${side} win as Primary`, async (pair) => {
    await pair.ready({ net: { 'after-sb-1pri': 'discard-secondary' } });
    const [survivor, victim] = pair.from(side);
    await pair.cut();
    await pair.onBoth('drbdadm primary r0');
    await Promise.all([survivor.write(ONE), victim.write(OTHER)]);
    await victim.sh('drbdadm secondary r0');
    pair.cluster.network.repair();
    expect(await pair.resyncTo(victim)).toBe(4096);
    pair.expectEqualDisks([ONE]);
  });

  scenario(`discard-node names ${side} as the victim of a split brain`, async (pair) => {
    const name = side === 'udrbd' ? 'beta' : 'alpha';
    await pair.ready({ net: { 'after-sb-0pri': `discard-node-${name}` } });
    const [victim, survivor] = pair.from(side);
    await pair.cut();
    await pair.onBoth('drbdadm primary r0');
    await Promise.all([survivor.write(ONE), victim.write(OTHER)]);
    await pair.onBoth('drbdadm secondary r0');
    pair.cluster.network.repair();
    await pair.resyncTo(victim);
    pair.expectEqualDisks([ONE]);
  });

  scenario(`${side} goes on alone when the peer falls silent`, async (pair) => {
    await pair.ready();
    const [primary, secondary] = await pair.promote(side);
    await pair.configure({ net: { 'ping-int': 1, 'ping-timeout': 30 } });
    await primary.sh('drbdadm adjust r0');
    pair.cluster.network.stall();
    await primary.write(ONE);
    await until('the loss of the peer', async () => !(await primary.state()).includes('cs:Connected'));
    await pair.configure({});
    await primary.sh('drbdadm adjust r0');
    await pair.cut();
    pair.cluster.network.repair();
    await pair.resyncTo(secondary);
    pair.expectEqualDisks([ONE]);
  });
}

scenario('udrbd refuses quorum beside this peer, and says why', async (pair) => {
  await pair.ready({}, 'udrbd');
  const refusal = await pair.udrbd.ask('drbdsetup resource-options r0 --quorum=majority');
  expect(refusal).toMatchObject({ status: 10, stderr: expect.stringContaining('8.4') });
  await pair.udrbd.sh(
    'drbdadm disconnect r0; drbdsetup resource-options r0 --quorum=majority; drbdadm connect r0',
  );
  await logs(pair.udrbd, /8\.4.*quorum|quorum.*8\.4/);
  expect(await pair.udrbd.state()).not.toContain('cs:Connected');
});

scenario('udrbd refuses a second peer beside this one, and says why', async (pair) => {
  await pair.ready({}, 'udrbd');
  const refusal = await pair.udrbd.ask('drbdsetup new-peer r0 2 --_name=gamma');
  expect(refusal).toMatchObject({ status: 10, stderr: expect.stringContaining('8.4') });
  await pair.inSync();
});
