/**
 * Enforces the architecture by reading the sources: which module may import which, and which globals must not be used. The rules
 * are in imports/. Each is also given planted violations, to show that it finds them.
 */

import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { importsAcrossSeam, importsOutOfOrder, leaksOfSecrets } from './imports/database.ts';
import { forbiddenWords } from './imports/globals.ts';
import { upwardHttpImports } from './imports/http.ts';
import {
  forbiddenImports,
  importsOfInternals,
  importsOfTests,
  importsThatRun,
  strayModules,
} from './imports/layers.ts';
import { circlesIn, importsOf, sourcesIn } from './imports/scanner.ts';

const folders = [
  'protocol',
  'database',
  'actors',
  'api',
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
const sources = folders.flatMap(sourcesIn);
const examples = sourcesIn('examples');

/** A planted source, and the imports in it that a rule must refuse. */
type Planted = readonly [file: string, source: string, found: readonly string[]];

function assertFinds(rule: (file: string, source: string) => string[], planted: readonly Planted[]): void {
  for (const [file, source, found] of planted) {
    const expected = found.map((name) => `${file} must not import ${name}`);
    assert.equal(rule(file, source).sort(), expected.sort(), source);
  }
}

const Arrows = suite('imports');

Arrows('follow the layering', () => {
  assert.ok(sources.some(({ file }) => file === 'actors/ports.ts'));
  assert.equal(
    sources.flatMap(({ file, text }) => [...forbiddenImports(file, text), ...importsThatRun(file, text)]),
    [],
  );
});

Arrows('never lead into test/', () => {
  assert.equal(
    sources.flatMap(({ file, text }) => importsOfTests(file, text)),
    [],
  );
  const waiting = 'test/support/waiting.ts';
  assertFinds(importsOfTests, [
    ['tools/bench/x.ts', "import type { T } from '../../test/support/waiting.ts';", [waiting]],
    ['tools/harness/x.ts', "const { until } = await import('../../test/support/waiting.ts');", [waiting]],
    ['scripts/test/x.ts', "import '../../test/support/waiting.ts';\nimport '../test/tiers.ts';", [waiting]],
  ]);
});

// The compiler checks this too, except in the code for browsers.
Arrows('name each file with its extension', () => {
  for (const { file, text } of [...sources, ...examples])
    for (const name of importsOf(text)) if (name.startsWith('.')) assert.match(name, /\w\.\w+$/, `${file}: ${name}`);
});

Arrows('reach the library only through its named modules', () => {
  assert.equal(
    [...sources, ...examples].flatMap(({ file, text }) => importsOfInternals(file, text)),
    [],
  );
  const planted =
    "import type { Shared } from '../client/session/session.ts';\nimport { connectIn } from '../client/host.ts';";
  assert.match(
    importsOfInternals('tools/x.ts', planted).join('\n'),
    /^tools\/x.ts must not import client\/session\/session.ts.*$/,
  );
});

Arrows('find only the named modules at the top of the library', () => {
  assert.equal(
    sources.flatMap(({ file }) => strayModules(file)),
    [],
  );
  assert.equal(strayModules('client/helpers.ts'), ['client/helpers.ts must move into a folder of client/']);
});

Arrows("follow the order of the database's folders", () => {
  assert.equal(
    sources.flatMap(({ file, text }) => importsOutOfOrder(file, text)),
    [],
  );
  assertFinds(importsOutOfOrder, [
    ['database/schema/x.ts', "import type { T } from '../table/table.ts';", ['database/table/table.ts']],
    ['database/table/jobs/x.ts', "import '../table.ts';", ['database/table/table.ts']],
    ['database/decide/groups/x.ts', "import '../streams/y.ts';", ['database/decide/streams/y.ts']],
    ['database/table/x.ts', "import './y.ts';\nimport './jobs/table.ts';\nimport '../../protocol/epoch.ts';", []],
  ]);
  assert.equal(importsOutOfOrder('database/other/x.ts', ''), [
    "database/other/ must have a place in the order of the database's folders",
  ]);
});

Arrows('follow the order of the folders of http/', () => {
  assert.equal(
    sources.flatMap(({ file, text }) => upwardHttpImports(file, text)),
    [],
  );
  assertFinds(upwardHttpImports, [
    ['http/streams/x.ts', "import type { T } from '../groups/calls.ts';", ['http/groups/calls.ts']],
    ['http/groups/x.ts', "import '../queues/calls.ts';\nimport '../streams/calls.ts';", ['http/queues/calls.ts']],
    ['http/auth/x.ts', "import type { Edge } from '../edge.ts';", ['http/edge.ts']],
    [
      'http/edge.ts',
      "import type { T } from './groups/claimQueue.ts';\nimport './live/feed.ts';",
      ['http/live/feed.ts'],
    ],
  ]);
  assert.equal(upwardHttpImports('http/other/x.ts', ''), ['http/other/x.ts must have a place in the order of http/']);
});

Arrows('lead from consensus to the database only through the seam', () => {
  assert.equal(
    sources.flatMap(({ file, text }) => importsAcrossSeam(file, text)),
    [],
  );
  const rows = 'database/schema/rows.ts';
  const table = 'database/table/table.ts';
  const claims = 'actors/replication/leader/streams/claims.ts';
  assertFinds(importsAcrossSeam, [
    ['protocol/formats/frames.ts', "import '../../database/schema/rows.ts';", [rows]],
    ['protocol/formats/batch.ts', "import '../../database/schema/rows.ts';", []],
    ['protocol/formats/batch.ts', "import '../../database/table/table.ts';", [table]],
    ['actors/clock.ts', "import type { R } from '../database/schema/rows.ts';", [rows]],
    ['actors/election/steps.ts', "import '../../database/schema/rows.ts';", [rows]],
    ['actors/membership/formation.ts', "import '../../database/schema/rows.ts';", [rows]],
    ['actors/peers/link.ts', "import '../../database/schema/rows.ts';", [rows]],
    ['actors/replication/core.ts', "import '../../database/table/table.ts';", [table]],
    ['actors/replication/clusterRoom.ts', "import '../../database/table/table.ts';", [table]],
    ['actors/replication/leader/leader.ts', "import '../../../database/table/table.ts';", [table]],
    ['actors/replication/leader/leader.ts', "import './streams/decider.ts';\nimport './streams/claims.ts';", [claims]],
    ['actors/replication/leader/trimming/copier.ts', "import '../../../../database/table/table.ts';", []],
  ]);
});

Arrows('keep packed jobs and bulk operations to the table and the readers of the log', () => {
  assert.equal(
    sources.flatMap(({ file, text }) => leaksOfSecrets(file, text)),
    [],
  );
  const planted =
    "import { PackedJobs } from '../database/table/packed/packedJobs.ts';\nconst [first] = write.storedSteps;";
  assert.equal(leaksOfSecrets('http/x.ts', planted), [
    'http/x.ts must not import database/table/packed/packedJobs.ts',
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
  assertFinds(forbiddenImports, [
    ['protocol/formats/batch.ts', "import type { Clock } from '../../actors/ports.ts';", ['actors/ports.ts']],
    ['protocol/formats/batch.ts', "import { x } from './bytes.ts';\nimport { crc32 } from 'node:zlib';", []],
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
    ['command/localCluster/main.ts', "import { chromium } from 'playwright-core';", ['playwright-core']],
    ['api/x.ts', "import type { x } from '../http/exchange.ts';", ['http/exchange.ts']],
    ['ui/page.js', "import { x } from '../http/messages/json.ts';", ['http/messages/json.ts']],
    ['ui/network/page.tsx', "import type { x } from '../../actors/observation.ts';\nimport { h } from 'preact';", []],
    ['ui/feed.ts', "import { x } from 'ws';", ['ws']],
    ['actors/election/election.ts', "// import { x } from '../http/json.ts';\n/* import 'ws' */", []],
  ]);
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
  assert.equal(of("import { unpacked } from '../../api/live/packedTrace.ts';"), []);
  assert.equal(importsThatRun('api/live/packedTrace.ts', "import { x } from '../json.ts';"), [
    'api/live/packedTrace.ts must import only types of api/json.ts',
  ]);
});

Arrows("let the dashboard and the library use the types of the API's declarations, but not their code", () => {
  for (const file of ['ui/api.ts', 'client/wire.ts']) {
    const of = (source: string): string[] => [...forbiddenImports(file, source), ...importsThatRun(file, source)];
    assert.equal(of("import type { getJob } from '../api/jobs.ts';"), []);
    // The compiler keeps the second form as an import without names, which loads the module.
    for (const names of ['{ getJob }', '{ type getJob }'])
      assert.equal(of(`import ${names} from '../api/jobs.ts';`), [`${file} must import only types of api/jobs.ts`]);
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
