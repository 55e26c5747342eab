import { type BuildOptions } from 'esbuild';

const koffi = require.resolve('koffi');

/** For a bundle that a test makes in a temporary folder: koffi is native, and is loaded from where it is installed. */
export const withKoffi: BuildOptions = { alias: { koffi }, external: [koffi] };
