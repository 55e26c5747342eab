/** CI runs a part of the long tests. `npm run release-check` sets UDRBD_RELEASE, and runs all. */
export const isRelease = process.env.UDRBD_RELEASE !== undefined;

/** All cases for a release; else the first, and every `step`-th after it. */
export const sample = <T>(cases: readonly T[], step: number): T[] =>
  cases.filter((_, index) => isRelease || index % step === 0);

/** How many of so many seeds are played: all for a release, else a quarter. */
export const seeds = (all: number): number => (isRelease ? all : Math.ceil(all / 4));
