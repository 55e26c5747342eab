'use strict';
// Jest loads and compiles every module anew for each test file: 420 of them for a test of the engine. This runtime takes
// the modules of engine-bundle.cjs from outside the sandbox, so a worker loads them once and keeps their optimized code.
// `jest.spyOn` works on their objects and prototypes; `jest.mock` and fake timers do not reach them.
const path = require('node:path');
const { default: Runtime } = require('jest-runtime');

const bundle = process.env.UDRBD_TEST_BUNDLE;
const loaders = require(bundle);
const loaded = new Map();
const withoutGetters = (exported) => Object.defineProperty({ ...exported }, '__esModule', { value: true });

/** The sandbox has its own error classes. With this, `instanceof` knows an error on whichever side it was made. */
function acceptForeignErrors(realm) {
  for (const name of ['Error', 'RangeError', 'TypeError'])
    Object.defineProperty(realm[name], Symbol.hasInstance, {
      value(error) {
        const isAlike = this === realm[name] && Error.isError(error) && ['Error', error.name].includes(name);
        return isAlike || Function.prototype[Symbol.hasInstance].call(this, error);
      },
    });
}
acceptForeignErrors(globalThis);

exports.default = class extends Runtime {
  constructor(config, environment, ...rest) {
    super(config, environment, ...rest);
    acceptForeignErrors(environment.global);
  }
  requireModuleOrMock(from, name) {
    const file = `${path.resolve(from, '..', name)}.ts`;
    if (!Object.hasOwn(loaders, file)) return super.requireModuleOrMock(from, name);
    return loaded.getOrInsertComputed(file, () => withoutGetters(loaders[file]()));
  }
  getSourceMaps() {
    return super.getSourceMaps().set(bundle, `${bundle}.map`);
  }
};
exports.__esModule = true;
