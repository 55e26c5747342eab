'use strict';
// The layers of docs/architecture.md: a module imports only what its row names.
const may = {
  language: [],
  metadata: [],
  wire: [],
  options: [],
  system: [],
  config: ['language', 'options'],
  control: ['options', 'system'],
  engine: ['wire', 'metadata', 'control/contract', 'options'],
  drbdsetup: ['control', 'options'],
  drbdmeta: ['metadata', 'control', 'options', 'system'],
  drbdadm: ['config', 'language', 'options', 'control', 'drbdsetup', 'drbdmeta'],
  daemon: ['engine', 'wire', 'metadata', 'control', 'options', 'language', 'system'],
  proxy: [
    'control',
    'system',
    'wire',
    'daemon/lab-failures/failure-files',
    'daemon/lab-failures/lab-link',
    'daemon/network/revocation-lists',
    'daemon/network/socket-buffers',
  ],
  kubernetes: ['control', 'system', 'daemon/handlers'],
  simulation: ['engine', 'wire', 'metadata', 'control', 'options'],
  rehearse: ['simulation', 'config', 'language', 'options', 'control'],
  udrbd: [
    'lab',
    'rehearse',
    'drbdadm/report',
    'drbdadm/check',
    'config',
    'language',
    'metadata',
    'control',
    'drbdsetup',
    'system',
  ],
  lab: [
    'config',
    'language',
    'options',
    'drbdadm',
    'drbdsetup',
    'system',
    'control/contract',
    'control/channel',
    'control/program',
    'daemon/block-device',
    'daemon/lab-failures/failure-files',
  ],
};
const layers = Object.entries(may).map(([folder, allowed]) => ({
  name: `folder-${folder}`,
  comment: `src/${folder} may import from: ${allowed.join(', ') || 'nothing'}`,
  severity: 'error',
  from: { path: `^src/${folder}/` },
  to: { path: '^src/', pathNot: [folder, ...allowed].map((name) => `^src/${name}[/.]`) },
}));
// Exactly what architecture.md section 2 lists; language reads files through one port.
const pure = ['engine', 'wire', 'metadata', 'options', 'language', 'control/contract'];
const nodeModules = `^(${require('node:module')
  .builtinModules.filter((name) => !name.includes('/'))
  .join('|')})$`;
const pureRules = pure.map((folder) => ({
  name: `no-node-${folder.replace('/', '-')}`,
  comment: `nothing from node: is reachable from src/${folder}`,
  severity: 'error',
  from: { path: `^src/${folder}/`, pathNot: '^src/language/read-files\\.ts$' },
  to: { path: nodeModules, reachable: true },
}));
// The layers of the engine, lowest first: each imports only those before it, types included. Calls upwards are in model/actions.ts.
const engineOrder = [
  'bitmap',
  'disk',
  'model',
  'facts',
  'state',
  'send',
  'out-of-sync',
  'size',
  'twopc',
  'uuid',
  'handshake',
  'reconcile',
  'roles',
  'data',
  'connection',
  'reactions',
  'drbd84',
  'notify',
  'volume-copies',
  'host',
  'admin',
  'restart',
  'create-host',
];
const engineLayers = engineOrder.slice(0, -1).map((layer, index) => ({
  name: `engine-${layer}`,
  comment: `src/engine/${layer} may import only the layers below it`,
  severity: 'error',
  from: { path: `^src/engine/${layer}[/.]` },
  to: { path: `^src/engine/(${engineOrder.slice(index + 1).join('|')})[/.]` },
}));
module.exports = {
  forbidden: [
    {
      name: 'no-circular',
      severity: 'error',
      from: {},
      to: { circular: true, viaOnly: { dependencyTypesNot: ['type-only'] } },
    },
    {
      name: 'engine-no-circular-types',
      comment: 'only the objects of src/engine/model refer to each other',
      severity: 'error',
      from: { path: '^src/engine/', pathNot: '^src/engine/model/' },
      to: { circular: true },
    },
    {
      name: 'not-to-test',
      severity: 'error',
      from: { path: '^src/' },
      to: { path: '^(test|bench|scripts)/' },
    },
    {
      name: 'scrub-uses-entry-points',
      severity: 'error',
      from: { path: '^src/daemon/scrub/' },
      to: { path: '^src/engine/[^/]+/' },
    },
    ...layers,
    ...engineLayers,
    ...pureRules,
  ],
  options: {
    tsConfig: { fileName: 'tsconfig.json' },
    tsPreCompilationDeps: true,
    doNotFollow: { path: 'node_modules' },
    enhancedResolveOptions: { extensions: ['.ts', '.js', '.cjs', '.json'] },
  },
};
