import js from '@eslint/js';
import tseslint from 'typescript-eslint';

/** Decisions of the engine that only the named files may make. */
const engineOwners = [
  {
    files: ['src/engine/bitmap/*.ts', 'src/engine/out-of-sync/clear-bits.ts'],
    selector: 'CallExpression[callee.property.name=/^clear(Range|RangeWhereClear|Bits|All)$/]',
    message: 'Out-of-sync bits are cleared in out-of-sync/clear-bits.ts.',
  },
  {
    files: ['src/engine/state/raise-disk.ts'],
    selector: "AssignmentExpression[left.property.name='disk'] > .right[property.name=/^(UpToDate|pdsk)$/]",
    message: 'A disk becomes UpToDate by raiseDisk, which asks for the evidence.',
  },
  {
    files: ['src/engine/uuid/note-node-data.ts'],
    selector:
      'AssignmentExpression[left.property.name=/^(mayBeOnCurrent|lastDiskUuid|lostDiskUuid|followedUuid)$/]',
    message: "What is known of a node's data is written in uuid/note-node-data.ts.",
  },
  {
    files: ['src/engine/model/peer-uuids.ts', 'src/engine/send/announce.ts'],
    selector: "ImportSpecifier[imported.name='UUID_NOT_IN_SYNC']",
    message: 'A bitmap UUID of a peer is decoded by readBitmapUuid.',
  },
  {
    files: ['src/engine/capabilities.ts'],
    selector: "BinaryExpression[operator=/[<>]/][left.property.name='agreedProtocol']",
    message: 'Name what the protocol version allows in capabilities.ts.',
  },
];
const restrictedBut = (exempt) => ({
  'no-restricted-syntax': [
    'error',
    ...engineOwners
      .filter((owner) => owner !== exempt)
      .map(({ selector, message }) => ({ selector, message })),
  ],
});

export default tseslint.config(
  { ignores: ['dist/', 'node_modules/', 'coverage/', 'fixtures/'] },
  {
    files: ['**/*.cjs', 'bin/*'],
    ...js.configs.recommended,
    languageOptions: {
      sourceType: 'commonjs',
      globals: {
        require: 'readonly',
        module: 'writable',
        process: 'readonly',
        __dirname: 'readonly',
        Buffer: 'readonly',
        console: 'readonly',
        setTimeout: 'readonly',
        clearTimeout: 'readonly',
      },
    },
  },
  {
    files: ['src/**/*.ts', 'test/**/*.ts', 'bench/**/*.ts'],
    extends: [js.configs.recommended, ...tseslint.configs.recommended],
    languageOptions: { parserOptions: { projectService: true, tsconfigRootDir: import.meta.dirname } },
    rules: {
      '@typescript-eslint/no-explicit-any': 'error',
      '@typescript-eslint/no-non-null-assertion': 'error',
      '@typescript-eslint/no-floating-promises': 'error',
      '@typescript-eslint/switch-exhaustiveness-check': [
        'error',
        { considerDefaultExhaustiveForUnions: true },
      ],
      '@typescript-eslint/consistent-type-imports': [
        'error',
        { disallowTypeAnnotations: false, fixStyle: 'inline-type-imports' },
      ],
      '@typescript-eslint/no-require-imports': 'off',
      '@typescript-eslint/no-unused-vars': ['error', { argsIgnorePattern: '^_' }],
      'no-console': 'error',
      'max-lines-per-function': ['error', { max: 90, skipBlankLines: true, skipComments: true }],
      eqeqeq: 'error',
    },
  },
  { files: ['src/engine/**/*.ts'], rules: restrictedBut(undefined) },
  ...engineOwners.map((owner) => ({ files: owner.files, rules: restrictedBut(owner) })),
  {
    files: ['test/**/*.ts', 'bench/**/*.ts'],
    rules: { 'max-lines-per-function': 'off', 'no-console': 'off' },
  },
);
