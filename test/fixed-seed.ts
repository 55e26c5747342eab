/** Property tests run the same cases everywhere; UDRBD_RANDOM=1 looks for new ones. Other tests do not load the library. */
jest.doMock('fast-check', () => {
  const library = jest.requireActual<typeof import('fast-check')>('fast-check');
  if (process.env.UDRBD_RANDOM === undefined) library.configureGlobal({ seed: 20261121 });
  return library;
});
