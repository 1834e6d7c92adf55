/**
 * Which layer of the project may import which:
 *
 *   protocol, database <- actors <- transport, storage, api <- diagnosis <- http <- server <- command <- scripts
 *
 * The last three also use the client, but like all code outside `client/` and `test/`, only through the modules in `library`.
 * The rules between `protocol/` and `database/` are in database.ts.
 */
import { folderOf, importedBy, withoutTypeImports } from './scanner.ts';

interface Rule {
  /** The files that the rule applies to: everything under a folder, or a single file. */
  readonly of: string;
  /** The files, folders and modules that they may import. A name ending in `/` or `:` is a prefix. */
  readonly may: readonly string[];
}

/** The public entry points of the library, and the modules that it keeps for the rest of this project. */
const library = [
  ...['index', 'node', 'browser', 'xstate', 'steps/index', 'otel'].map((name) => `client/${name}.ts`),
  ...['host', 'copies', 'raw', 'stored', 'types', 'wire'].map((name) => `client/${name}.ts`),
  ...['client/connection/routes.ts', 'client/workflows/inspection.ts'],
];
/** The one module that the nodes, the library and the dashboard share. */
const jobNames = 'database/schema/jobNames.ts';
const jobWording = 'database/schema/jobWording.ts';
const stepEntries = 'database/schema/stepEntries.ts';
const outputEntries = 'database/schema/outputEntries.ts';
const heap = 'database/collections/heap.ts';
const backoff = 'database/schema/backoff.ts';
const sha256 = 'protocol/formats/sha256.ts';
/** It imports nothing, and every layer may import it. */
const unknown = 'protocol/unknown.ts';
const logFormats = 'protocol/formats/logFormats.ts';
const pure = ['protocol/', 'database/'];
const edge = ['actors/ports.ts', 'actors/facade.ts', 'actors/status.ts', 'actors/observation.ts', ...pure];
/** The server modules whose types the dashboard may import. None of their code may reach the browser. */
const shown = ['api/', ...['actors/status.ts', 'actors/observation.ts', ...pure]];
/** Pure modules shared by the node and the dashboard, which must agree on the data that is sent. They import no server code. */
const atBothEnds = [
  jobNames,
  'database/schema/errorKinds.ts',
  jobWording,
  logFormats,
  stepEntries,
  outputEntries,
  heap,
  backoff,
  sha256,
  unknown,
  'api/covers.ts',
  'api/jsonReadings.ts',
  'api/sicknesses.ts',
  ...['api/live/newest.ts', 'api/live/packedMessages.ts', 'api/live/packedTrace.ts'],
  ...['diagnosis/cluster/clusterSteps.ts', 'diagnosis/cluster/clusterView.ts', 'diagnosis/cluster/oldFormat.ts'],
  ...['protocol/election/fitness.ts', 'diagnosis/cluster/sickness.ts', 'diagnosis/incidents/sickSpells.ts'],
  ...['compaction', 'size', 'sizeLimit', 'words'].map((name) => `diagnosis/cluster/space/${name}.ts`),
  ...['judge', 'leaderTerms', 'causes', 'steps', 'waits', 'problems', 'changes', 'outages', 'reach', 'words'].map(
    (name) => `diagnosis/incidents/${name}.ts`,
  ),
];
/** The branches of the actor tree. They communicate by events, so each imports only itself and what all of them share. */
const branches = ['ingress', 'reads', 'election', 'membership', 'replication', 'store', 'peers', 'archive'].map(
  (name) => `actors/${name}/`,
);
const belowBranches = [...edge, 'actors/runtime/', 'xstate-pinned', 'node:buffer', 'node:zlib'];
const belowToolkit = ['api/parsing/', 'api/errors.ts', ...edge];
const drawing = ['preact', 'preact/hooks', '@preact/signals', 'uplot'];
const belowServer = [...pure, 'api/', 'actors/', 'transport/', 'storage/', 'diagnosis/', 'http/', 'client/', 'node:'];
const fromOutside = ['scripts/', 'server/', 'command/', 'client/'];
/** The first rule that matches a file applies. */
const rules: readonly Rule[] = [
  { of: jobNames, may: [] },
  { of: logFormats, may: [] },
  { of: jobWording, may: [jobNames] },
  { of: sha256, may: ['@noble/hashes/'] },
  { of: unknown, may: [] },
  { of: outputEntries, may: [] },
  { of: stepEntries, may: [jobNames, sha256] },
  { of: 'protocol/dedup/keys.ts', may: [...pure, 'node:crypto'] }, // For hashing, never for randomness.
  { of: 'database/decide/streams/schedules.ts', may: [...pure, 'croner'] }, // It is given the time, and sets no timer.
  ...pure.map((of) => ({ of, may: [...pure, 'node:buffer', 'node:zlib'] })),
  { of: 'actors/ports.ts', may: [...pure] },
  { of: 'actors/status.ts', may: [...pure] },
  { of: 'actors/observation.ts', may: [...pure, 'actors/status.ts'] },
  { of: 'actors/facade.ts', may: [...pure, 'actors/status.ts', 'actors/observation.ts'] },
  ...branches.map((branch) => ({ of: branch, may: [branch, ...belowBranches] })),
  { of: 'actors/runtime/', may: belowBranches },
  { of: 'actors/', may: ['actors/', ...pure, 'xstate-pinned', 'node:buffer', 'node:zlib'] },
  { of: 'transport/', may: ['transport/', 'actors/ports.ts', ...pure, 'node:', 'ws'] },
  { of: 'storage/archive/s3.ts', may: ['storage/archive/', 'aws4fetch'] },
  { of: 'storage/', may: ['storage/', 'actors/ports.ts', ...pure, 'node:'] },
  { of: 'diagnosis/', may: ['diagnosis/', 'api/', ...edge, 'actors/logTap.ts', 'node:timers/promises', 'node:zlib'] },
  // The declarations do no I/O and know no handler, so that the clients can take their types from them.
  { of: 'api/parsing/', may: [...belowToolkit, 'node:buffer'] },
  { of: 'api/schema/', may: ['api/schema/', ...belowToolkit] },
  { of: 'api/', may: ['api/', ...edge] },
  { of: 'http/metrics/processMetrics.ts', may: ['http/metrics/', 'http/health/', 'package.json'] },
  { of: 'http/', may: ['http/', 'api/', 'diagnosis/', ...edge, 'node:', 'koa', 'koa-static', '@koa/router', 'ws'] },
  // The client also runs in browsers and needs only `fetch`. In Node it uses the ws package for WebSockets.
  { of: 'client/runtime/nodeSocket.ts', may: ['client/', 'ws', 'node:http', 'node:https'] },
  { of: 'client/runtime/reloads.ts', may: ['client/', 'node:fs'] },
  { of: 'client/runtime/nodeRuntime.ts', may: ['client/', 'node:async_hooks'] },
  { of: 'client/node.ts', may: ['client/', 'node:os'] },
  // These use the application's XState, and never the version that is pinned for the nodes.
  { of: 'client/xstate.ts', may: ['client/', 'xstate'] },
  { of: 'client/workflows/xstateVersion.ts', may: ['xstate'] },
  { of: 'client/workflows/', may: ['client/', 'xstate', 'devalue'] },
  { of: 'client/otel.ts', may: ['client/', '@opentelemetry/api'] },
  { of: 'client/wire.ts', may: ['client/', 'api/'] },
  { of: 'client/queues/', may: ['client/', jobNames, jobWording, outputEntries] },
  { of: 'client/steps/', may: ['client/', jobNames, stepEntries, sha256, heap, backoff] },
  { of: 'client/workers/results.ts', may: ['client/', jobNames] },
  { of: 'client/workers/tryReports.ts', may: ['client/', jobNames] },
  { of: 'client/', may: ['client/'] },
  // Run by a developer, never in a browser.
  { of: 'ui/layout.mjs', may: ['ui/', 'actors/', 'node:', 'elkjs'] },
  // The layout engine is large, so only these two may name it. The first imports its types, and the second the URL of its worker.
  { of: 'ui/actors/arranging.ts', may: ['ui/', 'actors/observation.ts', 'elkjs/lib/elk-api.js'] },
  { of: 'ui/workflows/elk.ts', may: ['ui/', 'actors/observation.ts', 'elkjs/lib/'] },
  { of: 'ui/', may: ['ui/', 'client/', ...shown, ...atBothEnds, ...drawing] },
  // Experiments see a cluster only from outside: through its responses and the types of its live feed.
  { of: 'scripts/experiment/pictures/', may: ['scripts/experiment/', 'echarts/', '@resvg/resvg-js'] },
  { of: 'scripts/experiment/', may: [...fromOutside, 'api/live/protocol.ts', 'node:', 'ws'] },
  { of: 'testing/', may: ['testing/', 'server/', ...belowServer] },
  { of: 'scripts/test/', may: ['scripts/test/', 'command/shared/arguments.ts', 'node:', 'uvu/run'] },
  { of: 'scripts/build/libraryNode.ts', may: ['server/', 'testing/threadMain.ts'] },
  { of: 'scripts/build/', may: ['scripts/build/', 'node:', 'esbuild'] },
  { of: 'scripts/example/', may: [...fromOutside, 'node:', 'esbuild'] },
  // The demo shows a cluster in a browser.
  { of: 'scripts/demo/', may: [...fromOutside, 'node:', 'playwright-core'] },
  { of: 'scripts/', may: ['scripts/', 'server/', 'command/', ...belowServer, 'zx'] },
  { of: 'command/', may: ['command/', 'server/', ...belowServer] },
  // It runs in applications that have no node of their own, so it must not bring one along.
  { of: 'server/dashboard/', may: ['server/dashboard/', 'api/', 'client/', 'node:', 'ws'] },
  { of: 'server/', may: ['server/', 'package.json', ...belowServer, 'bunyan'] },
];

/** Returns one message per forbidden import, naming both files. */
export function forbiddenImports(file: string, source: string): string[] {
  const rule = rules.find(({ of }) => (of.endsWith('/') ? file.startsWith(of) : file === of));
  if (rule === undefined) return [];
  return importedBy(file, source)
    .filter((name) => name !== unknown)
    .filter((name) => !rule.may.some((may) => (/[/:]$/.test(may) ? name.startsWith(may) : name === may)))
    .map((name) => `${file} must not import ${name}`);
}

/** Returns one message per import that reaches into the library past its named modules. */
export function importsOfInternals(file: string, source: string): string[] {
  if (file.startsWith('client/')) return [];
  return importedBy(file, source)
    .filter((name) => name.startsWith('client/') && !library.includes(name))
    .map((name) => `${file} must not import ${name}. Use one of ${library.join(', ')}.`);
}

/** Only the modules in `library` stand at the top of `client/`, and the file that checks the types of one of them. */
export function strayModules(file: string): string[] {
  const isNamed = library.includes(file) || file === 'client/wireChecks.ts';
  return folderOf(file) === 'client/' && !isNamed ? [`${file} must move into a folder of client/`] : [];
}

/** The dashboard and the library may import only types from the node's code, except for the modules in `atBothEnds`. */
export function importsThatRun(file: string, source: string): string[] {
  if (file === 'ui/layout.mjs') return [];
  if (!/^(?:ui|client)\//.test(file) && !atBothEnds.includes(file)) return [];
  return importedBy(file, withoutTypeImports(source))
    .filter((name) => /^(?:protocol|database|actors|diagnosis|api|http)\//.test(name) && !atBothEnds.includes(name))
    .map((name) => `${file} must import only types of ${name}`);
}

/** Only tests may import tests. What tools and scripts share with them is in `tools/harness/`. */
export function importsOfTests(file: string, source: string): string[] {
  return importedBy(file, source)
    .filter((name) => name.startsWith('test/'))
    .map((name) => `${file} must not import ${name}`);
}
