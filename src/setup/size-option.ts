/** The disk option `size` cuts a running resource off at that size, and with it the data beyond. */
import { diskOptionValues, type ParsedFile } from './read-cluster';
import { SetupError } from '../command/setup-error';

const sizeOptions = (file: ParsedFile): string[] =>
  diskOptionValues(file, 'size').filter((value) => !/^0+\D?$/.test(value));

/** One that `former` has already is let through. */
export function refuseSizeOption(file: ParsedFile, former?: ParsedFile): void {
  const size = sizeOptions(file).find((one) => former === undefined || !sizeOptions(former).includes(one));
  if (size === undefined) return;
  throw new SetupError(
    `the disk option 'size ${size}' can cut off data, and nothing was changed. Take it out: ${file.cluster.name} is as large as its smallest disk. To enlarge disk files: udrbd init --from ${file.cluster.name} --size SIZE`,
  );
}
