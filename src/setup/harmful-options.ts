/** Options of drbd.conf that would destroy data in a resource of `udrbd init`. */
import { type Resource } from '../config/model';
import { type Cluster } from './cluster';
import { diskOptionValues, type ParsedFile } from './read-cluster';
import { SetupError } from '../command/setup-error';

const sizeOptions = (file: ParsedFile): string[] =>
  diskOptionValues(file, 'size').filter((value) => !/^0+\D?$/.test(value));

/** The disk option `size` cuts a running resource off at that size. One that `former` has already is let through. */
export function refuseSizeOption(file: ParsedFile, former?: ParsedFile): void {
  const size = sizeOptions(file).find((one) => former === undefined || !sizeOptions(former).includes(one));
  if (size === undefined) return;
  throw new SetupError(
    `the disk option 'size ${size}' can cut off data, and nothing was changed. Take it out: ${file.cluster.name} is as large as its smallest disk. To enlarge disk files: udrbd init --from ${file.cluster.name} --size SIZE`,
  );
}

/** `resources`: as a node reads them, so that the option is also found in a `common` section. */
export function refuseTwoPrimaries(
  { name, mount, filesystem = 'ext4' }: Cluster,
  resources: readonly Resource[],
): void {
  const allowsTwo = resources
    .filter((resource) => resource.name === name)
    .flatMap(({ connections }) => connections.flatMap(({ netOptions }) => netOptions))
    .some((option) => option.name === 'allow-two-primaries' && option.value !== 'no');
  if (mount !== undefined && allowsTwo)
    throw new SetupError(
      `with allow-two-primaries, two nodes could mount the ${filesystem} of ${name} at once, which destroys it. Nothing was changed. Leave the option out, or give 'udrbd init' --option allow-two-primaries=no. For live migration, use a resource without --mount.`,
    );
}
