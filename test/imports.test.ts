/**
 * Enforces the architecture by reading the sources: which layer may import which, and which globals actors must not use.
 *
 *   protocol <- actors <- transport, storage, diagnosis <- http <- server <- command <- scripts
 *
 * The last three also use the client, but like all code outside `client/` and `test/`, only through the modules in `library`.
 *
 * Import cycles are forbidden too.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, normalize, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';

/** The modules that a source file imports, including type-only imports. */
function importsOf(source: string): string[] {
  const named = /(?:^|[\n;}])\s*(?:import|export)\b[^'"`;]*?\bfrom\s*['"]([^'"]+)['"]/g;
  const bare = /(?:^|[\n;}])\s*import\s*['"]([^'"]+)['"]/g;
  const called = /\bimport\s*\(\s*['"]([^'"]+)['"]/g;
  const code = withoutComments(source);
  return [named, bare, called].flatMap((pattern) => [...code.matchAll(pattern)].map(([, name = '']) => name));
}

const withoutComments = (source: string): string =>
  source.replace(/\/\*[\s\S]*?\*\//g, ' ').replace(/(^|[\s;,{}()])\/\/.*$/gm, '$1');
/** Strips comments and strings. Expressions inside template literals are stripped too, which is good enough here. */
const withoutText = (source: string): string =>
  withoutComments(source).replace(/'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`(?:\\.|[^`\\])*`/g, "''");

interface Rule {
  /** The files that the rule applies to: everything under a folder, or a single file. */
  readonly of: string;
  /** The files, folders and modules that they may import. A name ending in `/` or `:` is a prefix. */
  readonly may: readonly string[];
}

/** The public entry points of the library, and the modules that it keeps for the rest of this project. */
const library = [
  ...['index', 'node', 'browser', 'xstate'].map((name) => `client/${name}.ts`),
  ...['host', 'copies', 'raw', 'stored', 'types', 'wire', 'workflows/inspection'].map((name) => `client/${name}.ts`),
];
/** The one module that the nodes, the library and the dashboard share. */
const jobNames = 'actors/database/schema/jobNames.ts';
const jobWording = 'actors/database/schema/jobWording.ts';
const logFormats = 'actors/protocol/formats/logFormats.ts';
const pure = ['actors/protocol/', 'actors/database/'];
const edge = ['actors/ports.ts', 'actors/facade.ts', 'actors/status.ts', 'actors/observation.ts', ...pure];
/** The server modules whose types the dashboard may import. None of their code may reach the browser. */
const shown = [
  ...['http/api/', 'http/schema/'],
  ...['actors/status.ts', 'actors/observation.ts', ...pure],
  ...['http/live/protocol.ts', 'diagnosis/incidents/view.ts'],
];
/** Pure modules shared by the node and the dashboard, which must agree on the data that is sent. They import no server code. */
const atBothEnds = [
  jobNames,
  jobWording,
  logFormats,
  'http/api/covers.ts',
  ...['http/live/newest.ts', 'http/live/packedMessages.ts', 'http/live/packedTrace.ts'],
  ...['diagnosis/cluster/clusterSteps.ts', 'diagnosis/cluster/clusterView.ts'],
  ...['actors/protocol/election/fitness.ts', 'diagnosis/cluster/sickness.ts', 'diagnosis/incidents/sickSpells.ts'],
  ...['size', 'sizeLimit', 'spaceView', 'words'].map((name) => `diagnosis/cluster/space/${name}.ts`),
  ...['judge', 'leaderTerms', 'causes', 'steps', 'waits', 'problems', 'changes', 'outages', 'reach', 'words'].map(
    (name) => `diagnosis/incidents/${name}.ts`,
  ),
];
/** The branches of the actor tree. They communicate by events, so each imports only itself and what all of them share. */
const branches = ['ingress', 'reads', 'election', 'membership', 'replication', 'store', 'peers', 'archive'].map(
  (name) => `actors/${name}/`,
);
const belowBranches = [...edge, 'actors/runtime/', 'xstate-pinned', 'node:buffer', 'node:zlib'];
const belowDeclarations = [
  ...['http/schema/', 'http/errors.ts', ...edge],
  ...['json', 'offsets', 'query', 'span', 'times'].map((name) => `http/request/${name}.ts`),
];
const drawing = ['preact', 'preact/hooks', '@preact/signals', 'uplot'];
const building = ['node:', 'esbuild', 'elkjs'];
const belowServer = ['actors/', 'transport/', 'storage/', 'diagnosis/', 'http/', 'client/', 'node:'];
const fromOutside = ['scripts/', 'server/', 'command/', 'client/'];
/** The first rule that matches a file applies. */
const rules: readonly Rule[] = [
  { of: jobNames, may: [] },
  { of: logFormats, may: [] },
  { of: jobWording, may: [jobNames] },
  { of: 'actors/protocol/dedup/keys.ts', may: [...pure, 'node:crypto'] }, // For hashing, never for randomness.
  { of: 'actors/database/decide/streams/schedules.ts', may: [...pure, 'croner'] }, // It is given the time, and sets no timer.
  ...pure.map((of) => ({ of, may: [...pure, 'node:buffer', 'node:zlib'] })),
  { of: 'actors/ports.ts', may: [...pure] },
  { of: 'actors/status.ts', may: [...pure] },
  { of: 'actors/observation.ts', may: [...pure, 'actors/status.ts'] },
  { of: 'actors/facade.ts', may: [...pure, 'actors/status.ts', 'actors/observation.ts'] },
  ...branches.map((branch) => ({ of: branch, may: [branch, ...belowBranches] })),
  { of: 'actors/runtime/', may: belowBranches },
  { of: 'actors/', may: ['actors/', 'xstate-pinned', 'node:buffer', 'node:zlib'] },
  { of: 'transport/', may: ['transport/', 'actors/ports.ts', ...pure, 'node:', 'ws'] },
  { of: 'storage/archive/s3.ts', may: ['storage/archive/', 'aws4fetch'] },
  { of: 'storage/', may: ['storage/', 'actors/ports.ts', ...pure, 'node:'] },
  { of: 'diagnosis/', may: ['diagnosis/', ...edge, 'node:timers/promises', 'node:zlib'] },
  // The declarations do no I/O and know no handler, so that the clients can take their types from them.
  { of: 'http/schema/', may: belowDeclarations },
  { of: 'http/api/', may: ['http/api/', 'http/live/protocol.ts', 'diagnosis/', ...belowDeclarations] },
  { of: 'http/', may: ['http/', 'diagnosis/', ...edge, 'node:', 'koa', 'koa-static', '@koa/router', 'ws'] },
  // The client also runs in browsers and needs only `fetch`. In Node it uses the ws package for WebSockets.
  { of: 'client/runtime/nodeSocket.ts', may: ['client/', 'ws'] },
  { of: 'client/runtime/reloads.ts', may: ['client/', 'node:fs'] },
  { of: 'client/node.ts', may: ['client/', 'node:os'] },
  // These use the application's XState, and never the version that is pinned for the nodes.
  { of: 'client/xstate.ts', may: ['client/', 'xstate'] },
  { of: 'client/workflows/xstateVersion.ts', may: ['xstate'] },
  { of: 'client/workflows/', may: ['client/', 'xstate', 'devalue'] },
  { of: 'client/streams/scheduleWarnings.ts', may: ['client/', 'croner'] }, // It is loaded only for a warning.
  { of: 'client/wire.ts', may: ['client/', 'http/api/', 'http/schema/'] },
  { of: 'client/queues/', may: ['client/', jobNames, jobWording] },
  { of: 'client/workers/tryReports.ts', may: ['client/', jobNames] },
  { of: 'client/', may: ['client/'] },
  // Run by the build, never in a browser.
  { of: 'ui/build.mjs', may: ['ui/', ...building] },
  { of: 'ui/layout.mjs', may: ['ui/', ...building] },
  // The layout engine is large, so only these two may name it. The first imports its types, and the second the URL of its worker.
  { of: 'ui/actors/arranging.ts', may: ['ui/', 'actors/observation.ts', 'elkjs/lib/elk-api.js'] },
  { of: 'ui/workflows/elk.ts', may: ['ui/', 'actors/observation.ts', 'elkjs/lib/'] },
  { of: 'ui/', may: ['ui/', 'client/', ...shown, ...atBothEnds, ...drawing] },
  // Experiments see a cluster only from outside: through its responses and the types of its live feed.
  { of: 'scripts/experiment/pictures/', may: ['scripts/experiment/', 'echarts/', '@resvg/resvg-js'] },
  { of: 'scripts/experiment/', may: [...fromOutside, 'http/live/protocol.ts', 'node:', 'ws'] },
  { of: 'testing/', may: ['testing/', 'server/', ...belowServer] },
  { of: 'scripts/test/', may: ['scripts/test/', 'server/program/arguments.ts', 'node:', 'uvu/run'] },
  { of: 'scripts/build/', may: ['scripts/build/', 'node:', 'esbuild'] },
  { of: 'scripts/example/', may: [...fromOutside, 'node:', 'esbuild'] },
  // The demo shows a cluster in a browser.
  { of: 'scripts/demo/', may: [...fromOutside, 'node:', 'playwright-core'] },
  { of: 'scripts/', may: ['scripts/', 'server/', 'command/', ...belowServer, 'zx'] },
  // The command starts a node from its bundle, which has a documented path.
  { of: 'command/', may: ['command/', 'server/', 'scripts/serve.ts', ...belowServer] },
  { of: 'server/', may: ['server/', ...belowServer, 'bunyan'] },
];

function resolved(file: string, name: string): string {
  if (!name.startsWith('.')) return name;
  return normalize(join(dirname(file), name))
    .split(sep)
    .join('/');
}

/** Returns one message per forbidden import, naming both files. */
function forbiddenImports(file: string, source: string): string[] {
  const rule = rules.find(({ of }) => (of.endsWith('/') ? file.startsWith(of) : file === of));
  if (rule === undefined) return [];
  return importsOf(source)
    .map((name) => resolved(file, name))
    .filter((name) => !rule.may.some((may) => (/[/:]$/.test(may) ? name.startsWith(may) : name === may)))
    .map((name) => `${file} must not import ${name}`);
}

/** Returns one message per import that reaches into the library past its named modules. */
function importsOfInternals(file: string, source: string): string[] {
  if (file.startsWith('client/')) return [];
  return importsOf(source)
    .map((name) => resolved(file, name).replace(/^dist\/(.*)\.js$/, '$1.ts'))
    .filter((name) => name.startsWith('client/') && !library.includes(name))
    .map((name) => `${file} must not import ${name}. Use one of ${library.join(', ')}.`);
}

const inDatabase = (...names: string[]): string[] => names.map((name) => `actors/database/${name}.ts`);
const slots = [
  'actors/database/table/packed/',
  ...inDatabase('schema/bulkOperations', 'schema/folding', 'schema/packedJob', 'table/packedJobChanges'),
];
const streamTable = inDatabase('table/streams/streamMap', 'table/streams/draftStreams', 'table/table');
const logReaders = inDatabase('schema/operations', 'schema/loggedWrites', 'reading/segmentIndex', 'reading/entries');
const followUps = 'actors/replication/leader/streams/followUps.ts';
/**
 * How the table stores streams, and how the log holds their operations, are secrets of a few modules (R96, R97). All others read
 * streams through `StreamMap`, leases through `Group`, and logged operations through `LoggedWrite.steps`, and so cannot miss a slot.
 */
const secrets: readonly { readonly of: string; readonly knownTo: readonly string[] }[] = [
  { of: 'actors/database/schema/bulkOperations.ts', knownTo: [...slots, ...logReaders, ...inDatabase('table/table')] },
  {
    of: 'actors/database/schema/folding.ts',
    knownTo: [...slots, ...inDatabase('schema/loggedWrites', 'table/table'), followUps],
  },
  ...slots.map((of) => ({
    of,
    knownTo: [...slots, ...streamTable, ...inDatabase('table/streams/storedStreams', 'table/image')],
  })),
  { of: 'actors/database/table/streams/storedStreams.ts', knownTo: streamTable },
  { of: 'actors/database/table/streams/cachedRows.ts', knownTo: inDatabase('table/streams/storedStreams') },
];
const readersOfShorthand = [
  ...logReaders,
  ...inDatabase('table/committed'),
  ...['actors/protocol/formats/batch.ts', 'actors/protocol/formats/write.ts', followUps],
];

function leaksOfSecrets(file: string, source: string): string[] {
  const imported = importsOf(source)
    .map((name) => resolved(file, name))
    .filter(
      (name) => secrets.find(({ of }) => name.startsWith(of))?.knownTo.some((each) => file.startsWith(each)) === false,
    )
    .map((name) => `${file} must not import ${name}`);
  const used = readersOfShorthand.includes(file)
    ? null
    : /\b(?:operationCodec|storedSteps)\b/.exec(withoutText(source));
  return used ? [...imported, `${file} must not use ${used[0]}`] : imported;
}

/** Finds import cycles, including type-only imports. Each is returned as a path. */
function circlesIn(files: readonly { readonly file: string; readonly text: string }[]): string[] {
  const imports = new Map(files.map(({ file, text }) => [file, importsOf(text).map((name) => resolved(file, name))]));
  const done = new Set<string>();
  const found: string[] = [];
  const follow = (file: string, way: readonly string[]): void => {
    const since = way.indexOf(file);
    if (since >= 0) found.push([...way.slice(since), file].join(' > '));
    if (since >= 0 || done.has(file)) return;
    for (const next of imports.get(file) ?? []) follow(next, [...way, file]);
    done.add(file);
  };
  for (const file of imports.keys()) follow(file, []);
  return found;
}

/** The dashboard and the library may import only types from the node's code, except for the modules in `atBothEnds`. */
function importsThatRun(file: string, source: string): string[] {
  if (!/^(?:ui|client)\//.test(file) && !atBothEnds.includes(file)) return [];
  const code = withoutComments(source).replace(/\b(?:import|export)\s+type\b[^'"]*?\bfrom\s*['"][^'"]+['"]/g, ' ');
  return importsOf(code)
    .map((name) => resolved(file, name))
    .filter((name) => /^(?:actors|diagnosis|http)\//.test(name) && !atBothEnds.includes(name))
    .map((name) => `${file} must import only types of ${name}`);
}

/** Global time, randomness, timers and environment. Actors must use ports for these (ports.ts). */
const ambient: readonly (readonly [name: string, pattern: RegExp])[] = [
  ['Date.now', /\bDate\s*\.\s*now\b/],
  // With an argument, it reads no clock.
  ['new Date', /\bnew\s+Date\b(?!\s*\(\s*[^\s)])/],
  ['performance', /(?<![.\w])performance\s*\./],
  ['Math.random', /\bMath\s*\.\s*random\b/],
  // Matches only calls of the global. `clock.setTimeout(…)` and its declaration are the port.
  ['a global timer', /(?<![.\w#])(?:set(?:Timeout|Interval|Immediate)|queueMicrotask)\s*\((?!\s*callback\s*:)/],
  ['a global timer', /\bglobalThis\b/],
  ['process', /(?<![.\w])process\s*\./],
  ['fetch', /(?<![.\w#])fetch\s*\(/],
  ['require', /(?<![.\w])require\s*\(/],
];
const promises: readonly (readonly [name: string, pattern: RegExp])[] = [
  ['async', /(?<![.\w])async\b(?!\s*[:=.])/],
  ['await', /(?<![.\w])await\b/],
  ['Promise', /\bPromise\b/],
  ['a promise actor', /\b(?:fromPromise|waitFor|toPromise)\b/],
];
/** Promises are allowed only in the facade's type, its implementation, and the node's shutdown. */
const mayPromise = new Set(['actors/facade.ts', 'actors/nodeFacade.ts', 'actors/node.ts']);

/** The library may use these only in its port (client/runtime/runtime.ts). */
const ambientInClient: readonly (readonly [name: string, pattern: RegExp])[] = [
  ['the clock', /\bDate\s*\.\s*now\b|\bnew\s+Date\s*\(\s*\)|(?<![.\w])performance\s*\./],
  ['global randomness', /\bMath\s*\.\s*random\b|(?<![.\w])crypto\s*\./],
  ['a global timer', /\bset(?:Timeout|Interval|Immediate)\b|\bAbortSignal\s*\.\s*timeout\b/],
  ['fetch', /(?<![.\w#]|typeof )fetch\b(?!\??:)/],
];

function forbiddenWords(file: string, source: string): string[] {
  if (file.startsWith('client/') && file !== 'client/runtime/runtime.ts')
    return ambientInClient.flatMap(([name, pattern]) =>
      pattern.test(withoutText(source)) ? `${file} must not use ${name}` : [],
    );
  if (!file.startsWith('actors/')) return [];
  const code = withoutText(source);
  const words = mayPromise.has(file) ? ambient : [...ambient, ...promises];
  return words.filter(([, pattern]) => pattern.test(code)).map(([name]) => `${file} must not use ${name}`);
}

/** The folder that holds package.json; this file is built into <outDir>/test/. */
const root = join(dirname(fileURLToPath(import.meta.url)), '..', '..');

function sourcesIn(folder: string): string[] {
  if (!existsSync(join(root, folder))) return [];
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return entry.name === 'node_modules' ? [] : sourcesIn(path);
    return /\.(?:tsx?|mjs|js)$/.test(entry.name) ? [path] : [];
  });
}
const folders = [
  'actors',
  'transport',
  'storage',
  'diagnosis',
  'http',
  'client',
  'ui',
  'server',
  'command',
  'scripts',
  'testing',
  'tools',
];
const sources = folders.flatMap(sourcesIn).map((file) => ({ file, text: readFileSync(join(root, file), 'utf8') }));

const Arrows = suite('imports');

Arrows('follow the layering', () => {
  assert.ok(sources.some(({ file }) => file === 'actors/ports.ts'));
  assert.equal(
    sources.flatMap(({ file, text }) => [...forbiddenImports(file, text), ...importsThatRun(file, text)]),
    [],
  );
});

// The compiler checks this too, except in the code for browsers.
Arrows('name each file with its extension', () => {
  const examples = sourcesIn('examples').map((file) => ({ file, text: readFileSync(join(root, file), 'utf8') }));
  for (const { file, text } of [...sources, ...examples])
    for (const name of importsOf(text)) if (name.startsWith('.')) assert.match(name, /\w\.\w+$/, `${file}: ${name}`);
});

Arrows('reach the library only through its named modules', () => {
  const others = ['tools', 'examples'].flatMap(sourcesIn);
  const all = [...sources, ...others.map((file) => ({ file, text: readFileSync(join(root, file), 'utf8') }))];
  assert.equal(
    all.flatMap(({ file, text }) => importsOfInternals(file, text)),
    [],
  );
  const planted =
    "import type { Shared } from '../client/session/session.ts';\nimport { connectIn } from '../client/host.ts';";
  assert.match(
    importsOfInternals('tools/x.ts', planted).join('\n'),
    /^tools\/x.ts must not import client\/session\/session.ts.*$/,
  );
});

Arrows('keep slots and shorthand to the table and the readers of the log', () => {
  assert.equal(
    sources.flatMap(({ file, text }) => leaksOfSecrets(file, text)),
    [],
  );
  const planted =
    "import { PackedJobs } from '../actors/database/table/packed/packedJobs.ts';\nconst [first] = write.storedSteps;";
  assert.equal(leaksOfSecrets('http/x.ts', planted), [
    'http/x.ts must not import actors/database/table/packed/packedJobs.ts',
    'http/x.ts must not use storedSteps',
  ]);
});

Arrows('form no cycle, including type-only imports', () => {
  assert.equal(circlesIn(sources), []);
  const planted = [
    { file: 'a.ts', text: "import './b.ts';" },
    { file: 'b.ts', text: "import type { C } from './c/d.ts';\nimport './e.ts';" },
    { file: 'c/d.ts', text: "import { b } from '../b.ts';" },
    { file: 'e.ts', text: '' },
  ];
  assert.equal(circlesIn(planted), ['b.ts > c/d.ts > b.ts']);
});

Arrows('leave actors and the library free of global time and randomness, and actors free of promises', () => {
  assert.equal(
    sources.flatMap(({ file, text }) => forbiddenWords(file, text)),
    [],
  );
});

Arrows('that break the layering are reported with both file names', () => {
  const planted: readonly (readonly [file: string, source: string, found: readonly string[]])[] = [
    ['actors/protocol/formats/batch.ts', "import type { Clock } from '../../ports.ts';", ['actors/ports.ts']],
    ['actors/protocol/formats/batch.ts', "import { x } from './bytes.ts';\nimport { crc32 } from 'node:zlib';", []],
    ['actors/election/election.ts', "import {\n  a,\n  b,\n} from '../../transport/wire.ts';", ['transport/wire.ts']],
    ['actors/election/election.ts', "import { readFileSync } from 'node:fs';import 'ws'", ['node:fs', 'ws']],
    ['actors/store/writer.ts', "import type { L } from '../peers/link.ts';", ['actors/peers/link.ts']],
    ['actors/store/writer.ts', "import { tell } from '../runtime/system.ts';", []],
    ['actors/ports.ts', "export * from './election/election.ts';", ['actors/election/election.ts']],
    ['http/server.ts', "import type { N } from '../actors/node.ts';", ['actors/node.ts']],
    ['http/server.ts', "import type { NodeFacade } from '../actors/facade.ts';", []],
    ['diagnosis/cluster/problems.ts', "import type { Edge } from '../../http/edge.ts';", ['http/edge.ts']],
    ['http/routes/deep.ts', "const s = await import('../../storage/fileDisk.ts');", ['storage/fileDisk.ts']],
    ['client/messages/reader.ts', "import { x } from '../../http/messages/json.ts';", ['http/messages/json.ts']],
    ['client/state/replica.ts', "import { transition } from 'xstate';", ['xstate']],
    ['storage/fileDisk.ts', "import type { F } from '../actors/facade.ts';", ['actors/facade.ts']],
    ['transport/links.ts', "import { x } from '../test/support/seededRandom.ts';", ['test/support/seededRandom.ts']],
    ['scripts/serve.ts', "import { x } from '../test/support/seededRandom.ts';", ['test/support/seededRandom.ts']],
    ['scripts/serve.ts', "import { x } from 'echarts/core';", ['echarts/core']],
    ['scripts/experiment/load.ts', "import { x } from '../../actors/node.ts';", ['actors/node.ts']],
    ['scripts/experiment/pictures/chart.ts', "import { x } from 'echarts/core';", []],
    ['scripts/demo/stage.ts', "import { chromium } from 'playwright-core';", []],
    ['server/cluster/main.ts', "import { chromium } from 'playwright-core';", ['playwright-core']],
    ['ui/page.js', "import { x } from '../http/messages/json.ts';", ['http/messages/json.ts']],
    ['ui/network/page.tsx', "import type { x } from '../../actors/observation.ts';\nimport { h } from 'preact';", []],
    ['ui/feed.ts', "import { x } from 'ws';", ['ws']],
    ['actors/election/election.ts', "// import { x } from '../http/json.ts';\n/* import 'ws' */", []],
  ];
  for (const [file, source, found] of planted) {
    const expected = found.map((name) => `${file} must not import ${name}`);
    assert.equal(forbiddenImports(file, source).sort(), [...expected].sort(), source);
  }
});

Arrows("let the dashboard use a node's types but not its code", () => {
  const of = (source: string): string[] => importsThatRun('ui/network/page.tsx', source);
  assert.equal(of("import type { NodeView } from '../../actors/observation.ts';"), []);
  assert.equal(of("import { x } from '../actors/page.tsx';"), []);
  for (const source of [
    "import { viewEveryMs } from '../../actors/observation.ts';",
    "export * from '../../actors/observation.ts';",
  ]) {
    assert.equal(of(source), ['ui/network/page.tsx must import only types of actors/observation.ts']);
  }
  assert.equal(of("import { unpacked } from '../../http/live/packedTrace.ts';"), []);
  assert.equal(importsThatRun('http/live/packedTrace.ts', "import { x } from '../json.ts';"), [
    'http/live/packedTrace.ts must import only types of http/json.ts',
  ]);
});

Arrows("let the dashboard and the library use the types of the API's declarations, but not their code", () => {
  for (const file of ['ui/api.ts', 'client/wire.ts']) {
    const of = (source: string): string[] => [...forbiddenImports(file, source), ...importsThatRun(file, source)];
    assert.equal(of("import type { getJob } from '../http/api/jobs.ts';"), []);
    // The compiler keeps the second form as an import without names, which loads the module.
    for (const names of ['{ getJob }', '{ type getJob }'])
      assert.equal(of(`import ${names} from '../http/api/jobs.ts';`), [
        `${file} must import only types of http/api/jobs.ts`,
      ]);
  }
});

Arrows('are not the only check: forbidden globals in an actor are detected too', () => {
  const planted: readonly (readonly [source: string, found: readonly string[]])[] = [
    ['const t = Date.now();', ['Date.now']],
    ['const t = new Date();', ['new Date']],
    ['const t = new Date;', ['new Date']],
    ['const t = new Date(now);', []],
    ['const t = performance.now();', ['performance']],
    ['const r = Math . random();', ['Math.random']],
    ['setTimeout(() => {}, 5);', ['a global timer']],
    ['return setInterval(tick, 5);', ['a global timer']],
    ['queueMicrotask(tick);', ['a global timer']],
    ['clock.setTimeout(tick, 5); this.#setTimeout(x);', []],
    ['interface Clock { setTimeout(callback: () => void, delayMs: number): unknown }', []],
    ['const e = process.env.X;', ['process']],
    ["fetch('http://x');", ['fetch']],
    ['election.fetch(x); const fetched = 1;', []],
    ['const f = async () => { await x; };', ['async', 'await']],
    ['type T = Promise<void>;', ['Promise']],
    ['fromPromise(x)', ['a promise actor']],
    ["// Date.now\nconst promised = 'Promise async await';", []],
  ];
  for (const [source, found] of planted) {
    const expected = found.map((name) => `actors/x.ts must not use ${name}`);
    assert.equal(forbiddenWords('actors/x.ts', source), expected, source);
  }
  assert.equal(forbiddenWords('actors/facade.ts', 'type T = Promise<void>; Date.now()'), [
    'actors/facade.ts must not use Date.now',
  ]);
  assert.equal(forbiddenWords('http/x.ts', 'await Date.now()'), []);
});

Arrows.run();
