/** A disk file whose space is reserved has an extended attribute, so that the daemon does not give that space away at a discard. */
import { cFunction } from './libc';

const NAME = 'user.udrbd.reserved';
const setxattr = cFunction<[string, string, string, number, number]>(
  'int setxattr(const char *, const char *, const char *, size_t, int)',
);
const getxattr = cFunction<[string, string, null, number]>(
  'long getxattr(const char *, const char *, void *, size_t)',
);

/** False if its file system has no such attributes. */
export const markReserved = (file: string): boolean => setxattr(file, NAME, '1', 1, 0) === 0;
export const isReserved = async (file: string): Promise<boolean> =>
  (await getxattr.onThread(file, NAME, null, 0)) >= 0;
