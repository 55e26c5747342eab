/** Two disks on dm-integrity, set up as docs/scrub.md says. */
import { imageIfPossible } from '../kernel-peer/vm/available';
import { stockImage } from '../kernel-peer/vm/guest-image';
import { areInstalled } from '../programs';
import { LvmPair, MODULES, PATIENCE } from './lvm-pair';

const image = areInstalled('integritysetup', 'qemu-io', 'xz')
  ? imageIfPossible(() => stockImage('6.12', [...MODULES, 'dm_integrity']))
  : undefined;

const hostSection = (host: string, id: number): string =>
  `on ${host} { node-id ${id}; address 127.0.0.${id + 1}:7789; disk /dev/mapper/${host}; }`;
const CONFIGURATION = `global { usage-count no; cmd-timeout-short 600; cmd-timeout-medium 600; }
resource r0 {
  options { twopc-timeout 600; }
  net { ping-timeout 300; timeout 600; ping-int 120; connect-int 61; socket-check-timeout 1; ko-count 0; }
  device minor 0; meta-disk internal; ${['alpha', 'beta'].map(hostSection).join(' ')}
}`;

/** `damage HOST BLOCK` changes a byte below dm-integrity, whose journal may hold another copy of the block. */
const FUNCTIONS = `export UDRBD_BLOCK_DEVICES=no
loop() { losetup -nO NAME -j /run/$1.img; }
io() { qemu-io -f raw "\${@:2}" "nbd+unix:///?socket=/run/$1/drbd0.sock"; }
logs() { until grep -q "$2" /run/$1/drbdd.log; do sleep 1; done; }
damage() {
  dmsetup suspend $1
  place=$(grep -abo "<block $2>" $(loop $1) | tail -1 | cut -d: -f1)
  printf X | dd of=$(loop $1) bs=1 seek=$place conv=notrunc,fsync status=none
  dmsetup resume $1
  if dd if=/dev/mapper/$1 of=/dev/null bs=4k skip=$2 count=1 iflag=direct 2>/dev/null; then exit 3; fi
}`;

(image === undefined ? test.skip : test)(
  'a damaged block is repaired from the peer, and one without a good copy costs only that block',
  async () => {
    if (image === undefined) return;
    const pair = await LvmPair.boot(image);
    const run = (script: string): Promise<string> => pair.run(`${FUNCTIONS}\n${script}`);
    try {
      await run(`echo '${CONFIGURATION}' >/run/drbd.conf
        for block in $(seq 0 15); do printf '%4096s' "<block $block>"; done >/run/data
        for host in alpha beta; do
          truncate -s 12M /run/$host.img; losetup -f /run/$host.img
          integritysetup format -q --sector-size 4096 $(loop $host)
          integritysetup open $(loop $host) $host
          on $host drbdadm create-md --force r0; on $host drbdadm up r0
        done
        on alpha drbdadm wait-connect r0; on alpha drbdadm new-current-uuid --clear-bitmap r0/0
        on alpha drbdadm primary r0; io alpha -c 'write -f -s /run/data 0 64k'`);
      await run(`damage alpha 4; io alpha -c 'read -P 32 16k 2k'; logs alpha 'Read error repaired'
        dd if=/dev/mapper/alpha bs=64k count=1 iflag=direct status=none | cmp - /run/data`);
      await run(
        `damage alpha 6; on beta drbdadm invalidate r0; logs beta 'Block lost'; logs beta 'Resync done'`,
      );
      const states = await run(`on alpha drbdadm dstate r0
        for at in 20k 24k 28k; do io alpha -c "read -P 32 $at 2k" >/dev/null && echo read || echo failed; done`);
      expect(states.split('\n')).toEqual(['UpToDate/UpToDate', 'read', 'failed', 'read']);
      await run(`io alpha -c 'write -f -P 7 24k 4k' -c 'read -P 7 24k 4k'`);
    } finally {
      await pair.end();
    }
  },
  3 * PATIENCE,
);
