/** `udrbd restore`: writes images through the Primary's devices, so that every node gets them. */
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { Command } from 'commander';
import { type PeerDeviceSnapshot } from '../../contract/snapshot';
import { DiskState, diskStateName, Role } from '../../contract/states';
import { drbdadm } from '../../diagnosis/commands';
import { isConnected, listed, peerName } from '../../diagnosis/finding';
import { say } from '../../program/write-line';
import { confirmPlan, type PlanOptions } from '../../command/confirm-plan';
import { SetupError } from '../../command/setup-error';
import { checkChain } from '../chain/check-chain';
import { type Description, originOf } from '../description';
import { sayingIfInterrupted } from '../interruption';
import { usersText } from '../mounts';
import { NoVerdict } from '../no-verdict';
import { type Subject, subjectOf } from '../../command/subject';
import { changedPartOf } from './changed-blocks';
import { checkForm, checkImages, Damaged, limitOfCheck, type Reading } from './check-image';
import { lockVolumes } from './lock-volumes';
import { ManagedServices } from './managed-services';
import { VolumeRestore } from './restore-volume';
import { openBackup, type StoredBackup, type StoredImage } from './stored-backup';
import { WaitNotice } from './wait-notice';
import { noteHeir } from '../chain/owner';
import { repositoryIn } from '../../command/restic';
import { errorText } from '../../program/system-error';
import { ResticSource } from '../restic/from-restic';

interface RestoreOptions extends PlanOptions {
  readonly unchecked?: boolean;
  readonly withoutChecksum?: boolean;
  readonly whole?: boolean;
  readonly stopServices?: boolean;
  /** The volume has nothing to lose. */
  readonly isNew?: boolean;
}

/** Milliseconds: the daemon notices an unmount a little later. */
const OPENERS_LEAVE = 1500;

async function mustBeFree({ control, resource: { name }, devices, host, directory }: Subject): Promise<void> {
  const [resource] = await control.dump(name);
  if (resource?.info.role !== Role.Primary)
    throw new SetupError(
      `${name} is not Primary on ${host}. Restore on the Primary, or run '${drbdadm('primary', name)}'`,
    );
  const rival = resource.connections.find(({ info }) => info.role === Role.Primary);
  if (rival !== undefined)
    throw new SetupError(
      `${name} may be in use on ${peerName(rival)}, which is Primary, too. Demote that first`,
    );
  for (const deadline = performance.now() + OPENERS_LEAVE; ; await pause(100)) {
    const openers = (await control.openers(name)).filter((opener) =>
      devices.some(({ minor }) => minor === opener.minor),
    );
    if (openers.length === 0) return;
    if (performance.now() > deadline)
      throw new SetupError(
        `${name} is in use on ${host} by ${usersText(directory, openers)}. Stop that, or unmount`,
      );
  }
}

/** In the order of the images. Every volume gets one, and no image is left out unless a volume is named. */
function pair(subject: Subject, name: string, given: string, { images }: StoredBackup) {
  const { devices, resource } = subject;
  const [only] = images.length === 1 ? images : [];
  if (only !== undefined && only.volume === undefined && devices.length > 1)
    throw new SetupError(
      `${resource.name} has ${devices.length} volumes. Name one as ${resource.name}/VOLUME, or give the folder of a backup`,
    );
  const isForAny = only !== undefined && (only.volume === undefined || resource.devices.length === 1);
  const deviceOf = (image: StoredImage) => devices.find(({ volume }) => isForAny || volume === image.volume);
  const pairs = images.flatMap((image) =>
    [deviceOf(image) ?? []].flat().map((device) => ({ device, image })),
  );
  const empty = devices.find((device) => !pairs.some((one) => one.device === device));
  if (empty !== undefined)
    throw new SetupError(
      `${given} has no image of volume ${empty.volume}. To restore another one, name it as ${resource.name}/VOLUME`,
    );
  const extra = images.find((image) => deviceOf(image) === undefined);
  if (extra !== undefined && name === resource.name)
    throw new SetupError(
      `${extra.name} would be left out: ${name} has no volume ${extra.volume}. Add that, or name a volume as ${name}/VOLUME`,
    );
  return pairs;
}

/** Runs checks. With --unchecked, what they find is a warning. */
class Checks {
  readonly overruled = new Set<string>();
  /** Not once the volume is overwritten: then it is a whole backup that is needed. */
  offersUnchecked = true;
  constructor(private readonly isUnchecked: boolean) {}

  async run(check: () => unknown): Promise<void> {
    try {
      await check();
    } catch (error) {
      if (!(error instanceof Damaged)) throw error;
      if (!this.isUnchecked)
        throw this.offersUnchecked
          ? new SetupError(`${error.message} (--unchecked restores it as it is)`)
          : error;
      this.overruled.add(`${error.message}.`);
    }
  }
  /** Damage that is overruled ends no reading: something may follow that cannot be restored at all. */
  ofVolumes(
    backup: StoredBackup,
    volumes: readonly VolumeRestore[],
    read: (volume: VolumeRestore) => Promise<Reading>,
  ): Promise<void> {
    return checkImages(backup, volumes, read, (check) => this.run(check));
  }
}

function warningsOf(
  { resource }: Subject,
  backup: StoredBackup,
  volumes: readonly VolumeRestore[],
): string[] {
  const { description, warnings = [], setAside } = backup;
  const peers = resource.connections.filter(isConnected).map(peerName);
  const away = resource.connections.filter((peer) => !isConnected(peer)).map(peerName);
  const isOther = description !== undefined && description.resource !== resource.name;
  return [
    ...(peers.length === 0
      ? []
      : [
          `this is replicated to ${listed(peers)}${away.length === 0 ? ': no node keeps the present data' : ''}.`,
        ]),
    ...(away.length === 0
      ? []
      : [`the present data on ${listed(away)} are overwritten, too, by the next resync.`]),
    ...(setAside === undefined ? [] : [`${setAside}, and is not used.`]),
    ...(isOther ? [`this is a backup of ${description.resource}, not of ${resource.name}.`] : []),
    ...warnings,
    ...volumes.flatMap((volume) => [volume.warnings(), limitOfCheck(volume.image) ?? []].flat()),
  ];
}

/** Reads the images, and writes nothing. Of a chain that fails, it tells which point does not. */
async function checkFirst(
  backup: StoredBackup,
  volumes: readonly VolumeRestore[],
  checks: Checks,
): Promise<void> {
  try {
    await checks.ofVolumes(backup, volumes, (volume) => volume.readOnly());
  } catch (error) {
    const { chain } = backup;
    if (!(error instanceof SetupError) || error instanceof NoVerdict || chain === undefined) throw error;
    say(2, `${error.message}. Checking the other points.`);
    const failed = await checkChain(chain);
    const good = chain.points().findLast((point) => !failed.includes(point));
    const advice =
      good === undefined
        ? 'No point is good'
        : `The latest good point is ${path.join(chain.folder, good)}.json`;
    throw new SetupError(`${error.message}. ${advice}`);
  }
}

async function write(
  subject: Subject,
  backup: StoredBackup,
  volumes: readonly VolumeRestore[],
  checks: Checks,
): Promise<void> {
  checks.offersUnchecked = false;
  for (const volume of volumes) await volume.clearHead();
  await checks.ofVolumes(backup, volumes, (volume) => volume.writeBody());
  for (const volume of volumes) await volume.readBack();
  await mustBeFree(subject);
  for (const volume of volumes) await volume.writeHead();
}

async function peersBehind({ control, resource, devices }: Subject): Promise<readonly string[]> {
  const [now] = await control.dump(resource.name);
  const lacks = ({ volume, info }: PeerDeviceSnapshot): boolean =>
    devices.some((device) => device.volume === volume) &&
    info.disk !== DiskState.UpToDate &&
    !(info.disk === DiskState.Diskless && info.intentionalDiskless === true);
  return (now?.connections ?? []).flatMap((peer) => {
    const disk = peer.peerDevices.find(lacks)?.info.disk;
    if (disk === undefined) return [];
    return disk === DiskState.Diskless || disk === DiskState.Failed
      ? `${peerName(peer)} (${diskStateName(disk)})`
      : peerName(peer);
  });
}

/** Nothing would show that it broke off, or was changed, and it is written before its end is seen. */
function refuseBareStream({ stream, images }: StoredBackup, given: string, options: RestoreOptions): void {
  const bare = images.find(({ described }) => described === undefined);
  if (bare === undefined || (stream === undefined && given !== '-')) return;
  if (options.withoutChecksum !== true && options.unchecked !== true && options.dryRun !== true)
    throw new SetupError(
      `${bare.name} is a raw stream without a checksum, so damage would go unnoticed. To restore it all the same, give --without-checksum. A backup with --archive has checksums`,
    );
}

/** Makes the images those of the changed blocks, where these are known. Such an image has been checked. */
async function narrow(
  subject: Subject,
  { chain }: StoredBackup,
  volumes: readonly VolumeRestore[],
): Promise<void> {
  if (chain === undefined) return;
  for (const volume of volumes) {
    const part = await changedPartOf({ ...subject, devices: [volume.device] }, chain, volume.image);
    if (typeof part !== 'string') volume.image = part;
    else say(1, `All of ${subject.resource.name}/${volume.device.volume} has to be written: ${part}.`);
  }
}

/** The volume may be partly overwritten. */
class Unfinished extends SetupError {}

interface Order {
  /** `RESOURCE[/VOLUME]` and the backup, as they were typed. */
  readonly name: string;
  readonly given: string;
  readonly subject: Subject;
  readonly backup: StoredBackup;
  readonly snapshot?: ResticSource | undefined;
}

/** A resource that was created anew may continue the backups that it was restored from. */
async function letContinue({ subject, backup, snapshot }: Order): Promise<void> {
  const [resource] = await subject.control.dump(subject.resource.name);
  if (resource === undefined || backup.description?.resource !== resource.name) return;
  try {
    if (backup.chain !== undefined) noteHeir(resource, backup.chain);
    await snapshot?.noteHeir(resource);
  } catch (error) {
    say(
      1,
      `Warning: the next backup of ${resource.name} to that place will need --new-chain: ${errorText(error)}.`,
    );
  }
}

async function overwrite(order: Order, options: RestoreOptions): Promise<void> {
  const { name, given, subject, backup } = order;
  await mustBeFree(subject);
  const [notice, checks] = [new WaitNotice(subject, backup.stream), new Checks(options.unchecked === true)];
  const volumes = pair(subject, name, given, backup).map(
    ({ device, image }) => new VolumeRestore(subject, device, image, notice.onProgress),
  );
  for (const volume of volumes) {
    // For a chain, `checkFirst` also names the latest good point.
    if (backup.chain === undefined) await checks.run(() => checkForm(volume.image, volume.image.size));
    await notice.during(() => volume.prepare());
    await checks.run(() => volume.checkUsable());
  }
  refuseBareStream(backup, given, options);
  if (options.whole !== true) await narrow(subject, backup, volumes);
  const unread = volumes.filter(({ image }) => image.only === undefined);
  if (backup.stream === undefined || options.dryRun === true) await checkFirst(backup, unread, checks);
  if (backup.description !== undefined) say(1, `This is the backup of ${originOf(backup.description)}.`);
  const lines = volumes.map(
    (volume) => [subject.host, { text: volume.describe(), destroysData: true }] as const,
  );
  if (!(await confirmPlan(lines, [...warningsOf(subject, backup, volumes), ...checks.overruled], options)))
    return;
  await mustBeFree(subject);
  const left = `${name} is partly overwritten, and of no use until a restore succeeds.`;
  await sayingIfInterrupted(`the restore was interrupted. ${left}`, () =>
    notice.during(() => write(subject, backup, volumes, checks)),
  ).catch((error: unknown) => {
    throw error instanceof SetupError
      ? new Unfinished(`the restore FAILED: ${error.message}. ${left}`)
      : error;
  });
  await letContinue(order);
  await report(name, subject, volumes, checks);
}

async function report(
  name: string,
  subject: Subject,
  volumes: readonly VolumeRestore[],
  checks: Checks,
): Promise<void> {
  const behind = await peersBehind(subject);
  if (behind.length > 0) say(1, `Warning: ${listed(behind)} will have it only after a resync.`);
  const limits = [
    ...checks.overruled,
    ...volumes.flatMap(({ image }) => limitOfCheck(image) ?? []),
    ...volumes.flatMap((volume) => volume.doubtOfLength() ?? []),
  ];
  say(
    1,
    `${name} is restored.${limits.length === 0 ? ' The checksums are right.' : ` Note: ${limits.join(' ')}`}`,
  );
}

/** Asks first. The services stay stopped once the volume has been written to, unless the restore succeeds. */
async function overwriteUnderManager(order: Order, options: RestoreOptions): Promise<void> {
  const { name, given, subject, backup } = order;
  const services = new ManagedServices(subject);
  for (const { image } of pair(subject, name, given, backup))
    await new Checks(options.unchecked === true).run(() => checkForm(image, image.size));
  refuseBareStream(backup, given, options);
  const origin = backup.description === undefined ? given : `the backup of ${originOf(backup.description)}`;
  const plan = [
    { text: `stop ${services.group}, and become Primary` },
    { text: `check ${origin}, and overwrite ${name} with it on every node`, destroysData: true },
    { text: `start ${services.group}` },
  ];
  if (
    !(await confirmPlan(
      plan.map((change) => [subject.host, change]),
      [],
      options,
    ))
  )
    return;
  try {
    await services.stop();
    await overwrite(order, { ...options, yes: true });
  } catch (error) {
    if (error instanceof SetupError && !(error instanceof Unfinished) && services.wereRunning) {
      say(2, `Nothing was overwritten: ${error.message}. Starting ${services.group} again.`);
      services.start();
    } else say(2, `${services.group} stays stopped. Repeat this command.`);
    services.release();
    throw error;
  }
  services.start();
}

async function restore(name: string, given: string, options: RestoreOptions): Promise<void> {
  if (given === '-' && options.yes !== true && options.dryRun !== true)
    throw new SetupError(
      'standard input holds the image, so nobody can be asked: look with --dry-run, then give --yes',
    );
  const subject = await subjectOf(name);
  if (options.dryRun !== true) lockVolumes(subject);
  const isManaged = options.stopServices === true;
  // Before a stream is waited for.
  if (!isManaged) await mustBeFree(subject);
  const snapshot = await snapshotAt(given, subject.resource.name);
  // A stream shows its damage only at its end. A dry run reads it in any case.
  if (snapshot !== undefined && ![options.dryRun, options.unchecked, options.isNew].includes(true)) {
    using trial = await snapshot.open();
    await checkImages(
      trial,
      trial.images.map((image) => ({ image })),
    );
  }
  using dump = await snapshot?.open();
  const order = {
    name,
    given,
    subject,
    snapshot,
    backup: dump ?? (await openBackup(given, options.unchecked)),
  };
  await (isManaged ? overwriteUnderManager(order, options) : overwrite(order, options));
}

async function snapshotAt(given: string, resource: string): Promise<ResticSource | undefined> {
  const repository = repositoryIn(given);
  return repository === undefined ? undefined : ResticSource.find(repository, resource);
}

export async function describeBackup(resource: string, given: string): Promise<Description> {
  using dump = await (await snapshotAt(given, resource))?.open();
  const { description } = dump ?? (await openBackup(given));
  if (description === undefined)
    throw new SetupError(`${given} has no .json file, which would have the configuration`);
  return description;
}

export const restoreIntoNew = (name: string, given: string): Promise<void> =>
  restore(name, given, { yes: true, isNew: true });

export const restoreCommand = (): Command =>
  new Command('restore')
    .description('on the Primary: overwrite a resource that is not in use with a backup')
    .argument('<resource>', 'all of its volumes, or RESOURCE/VOLUME')
    .argument(
      '<image>',
      'a raw image, an archive, the folder of a backup, a chain or one of its points, restic:REPOSITORY[#SNAPSHOT], or - for standard input',
    )
    .option('--dry-run', 'only check the image and show what would be overwritten')
    .option('--yes', 'do not ask')
    .option('--stop-services', 'under Pacemaker: stop the services, become Primary, restore, and start them')
    .option('--whole', 'write all blocks, not only those that have changed since a point of the chain')
    .option('--without-checksum', 'restore a raw stream, which cannot be checked')
    .option('--unchecked', 'restore it even if it is damaged, cut off, or looks like another format')
    .action(restore);
