/** The package's contents and exports. installed.slow.test.ts installs it. */
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { createRequire, isBuiltin } from 'node:module';
import { basename, dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { build } from 'esbuild';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { release } from '../../client/copies.ts';
import { asRecord } from '../../protocol/unknown.ts';
import { built } from '../../tools/harness/built.ts';
import { heavy } from '../support/seeds.ts';

const root = join(import.meta.dirname, '../../');
built();
const textOf = (path: string): string => readFileSync(join(root, path), 'utf8');

function listPackage(): ReadonlySet<string> {
  const told = execFileSync('npm', ['pack', '--dry-run', '--json', '--silent'], { cwd: root, encoding: 'utf8' });
  const [{ files }] = JSON.parse(told) as [{ readonly files: readonly { readonly path: string }[] }];
  return new Set(files.map(({ path }) => path));
}

let listed: ReadonlySet<string> | undefined;
/** Asks npm only once, because that takes seconds. */
function packed(): ReadonlySet<string> {
  listed ??= listPackage();
  return listed;
}

/** Files that are loaded by their paths. */
const loadedByPath = [
  'dist/command/main.js', // The command imports it.
  'dist/scripts/serve.js', // Service units and images start these two.
  'dist/scripts/health.js',
  'dist/library/serveNode.cjs', // `serve()` and the threads load it.
  'dist/testing/threadEntry.js', // The test kit starts it as a worker thread.
  'dist/server/embedded/threadEntry.js', // So does openLog.
];

const manifest = JSON.parse(textOf('package.json')) as Readonly<Record<string, unknown>>;
const pathsIn = (value: unknown): string[] =>
  typeof value === 'string' ? [join(value)] : Object.values(asRecord(value)).flatMap(pathsIn);
/** All files that package.json names. */
const named = [
  ...new Set(['exports', 'main', 'types', 'typesVersions', 'bin'].flatMap((key) => pathsIn(manifest[key]))),
];

/** The bundled packages `debug` and bunyan try to load these, and do without them. */
const optionalPackages = ['supports-color', 'dtrace-provider', 'mv', 'safe-json-stringify', 'source-map-support'];

async function reachedByCode(): Promise<{ readonly code: readonly string[]; readonly packages: readonly string[] }> {
  const { metafile } = await build({
    entryPoints: [...named.filter((path) => /\.[cm]?js$/.test(path)), ...loadedByPath],
    absWorkingDir: root,
    bundle: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    outdir: 'none',
    entryNames: '[name]-[hash]',
    write: false,
    metafile: true,
    logLevel: 'error',
  });
  const imports = Object.values(metafile.inputs).flatMap((input) => input.imports);
  const imported = imports.filter(({ external }) => external).map(({ path }) => path);
  // The node's own program makes its `require` itself, so esbuild does not follow those calls.
  const required = textOf('dist/scripts/serve.js').match(/(?<=require\(")[^"]+/g) ?? [];
  const packages = [...imported, ...required].filter((path) => !isBuiltin(path) && !optionalPackages.includes(path));
  const names = packages.map((path) => path.split('/', path.startsWith('@') ? 2 : 1).join('/'));
  return { code: Object.keys(metafile.inputs), packages: [...new Set(names)] };
}

function reachedByTypes(): readonly string[] {
  const reached = new Set(named.filter((path) => /\.d\.c?ts$/.test(path)));
  for (const file of reached) {
    for (const [, name = '', kind] of textOf(file).matchAll(/(?:\bfrom |\bimport\()['"](\.[^'"]+)\.(ts|cjs)['"]/g)) {
      reached.add(join(dirname(file), `${name}.d.${kind === 'ts' ? 'ts' : 'cts'}`));
    }
  }
  return [...reached];
}

/** The dashboard's page names its first files, and they name the others. */
function reachedByPage(): readonly string[] {
  const assets = readdirSync(join(root, 'dist/ui/assets')).map((name) => `dist/ui/assets/${name}`);
  const candidates = ['dist/ui/icon.svg', ...assets];
  const reached = new Set(['dist/ui/index.html']);
  for (const file of reached) {
    const text = textOf(file);
    for (const path of candidates) if (text.includes(basename(path))) reached.add(path);
  }
  return [...reached];
}

const Package = suite('package');

heavy(Package)('contains every file that its entry points reach, and no other', async () => {
  const files = packed();
  const { code, packages } = await reachedByCode();
  const types = reachedByTypes();
  assert.ok(code.length > 150 && types.length > 15, `${code.length} and ${types.length} files`);
  const needed = new Set([...code, ...types, ...reachedByPage(), 'dist/library/LICENSES.txt', 'README.md', 'LICENSE']);
  assert.equal(
    [...needed].filter((path) => !files.has(path)),
    [],
    'the package lacks these files: see scripts/build/, and `files` in package.json',
  );
  const isForReaders = (path: string): boolean => /\.(?:md|py)$|^package\.json$/.test(path);
  assert.equal(
    [...files].filter((path) => !needed.has(path) && !isForReaders(path)),
    [],
    'the package has these files, but nothing loads them',
  );
  const { dependencies, peerDependencies } = manifest as Readonly<Record<string, object>>;
  assert.equal([...packages].sort(), Object.keys({ ...dependencies, ...peerDependencies }).sort());
});

Package('has the licence of each package that it bundles', () => {
  const bundles = [...packed()].filter((path) => /^dist\/library\/.*\.[cm]js$/.test(path));
  const sourceComment = /(?<=^\/\/ .*node_modules\/)(?:@[^/]+\/)?[^/]+(?=\/)/gm;
  const bundled = new Set(bundles.flatMap((path) => textOf(path).match(sourceComment) ?? []));
  assert.ok(bundled.has('koa') && bundled.has('devalue'));
  const licences = textOf('dist/library/LICENSES.txt');
  const published = (folder: string): string => (folder === 'xstate-pinned' ? 'xstate' : folder);
  assert.equal(
    [...bundled].filter((folder) => !licences.includes(`contain the package ${published(folder)} `)),
    [],
  );
});

Package('contains the guides, and everything that they link to', () => {
  const files = packed();
  const guides = readdirSync(join(root, 'docs/guides')).map((file) => `docs/guides/${file}`);
  const linked = guides.flatMap((guide) =>
    [...textOf(guide).matchAll(/\]\((?![a-z]+:)([^)#\s]+)/g)].map(([, path = '']) => join(dirname(guide), path)),
  );
  assert.ok(linked.length > guides.length, `${linked.length} links`);
  assert.equal(
    [...new Set([...guides, ...linked])].filter((path) => !files.has(path)),
    [],
    'package.json does not name them in `files`',
  );
});

Package('exports the same through import and require', async () => {
  const require = createRequire(import.meta.url);
  const [node, client] = [await import('distributed-log'), await import('distributed-log/client')];
  assert.equal(Object.keys(node).sort(), ['StartFault', 'openLog', 'readConfig', 'serve']);
  assert.equal(Object.keys(client).sort(), [
    'LogError',
    'PermanentFailure',
    'RetryLater',
    'connect',
    'defineQueue',
    'deleteQueue',
    'json',
  ]);
  assert.is(require('distributed-log').serve, node.serve);
  assert.is(require('distributed-log/client').connect, client.connect);
  const machines = await import('distributed-log/xstate');
  assert.equal(Object.keys(machines), ['fromMachine', 'taskOf', 'workflows']);
  assert.is(require('distributed-log/xstate').fromMachine, machines.fromMachine);
  const steps = await import('distributed-log/steps');
  assert.equal(Object.keys(steps), ['StepFailed', 'stepQueue']);
  assert.is(require('distributed-log/steps').stepQueue, steps.stepQueue);
  const otel = await import('distributed-log/otel');
  assert.equal(Object.keys(otel), ['tracing']);
  assert.is(require('distributed-log/otel').tracing, otel.tracing);
  const mounted = await import('distributed-log/dashboard');
  assert.equal(Object.keys(mounted), ['dashboard']);
  assert.is(require('distributed-log/dashboard').dashboard, mounted.dashboard);
  const kit = await import('distributed-log/testing');
  assert.equal(Object.keys(kit), ['testLog']);
  assert.is(require('distributed-log/testing').testLog, kit.testLog);
  const { version } = require('distributed-log/package.json') as { readonly version: string };
  assert.match(version, /^\d+\.\d+\.\d+$/);
  assert.is(release, version, 'update client/copies.ts');
});

Package('gives browsers a client without dependencies, of at most 30 KB', async () => {
  const { metafile, outputFiles } = await build({
    stdin: { contents: "export * from 'distributed-log/client';", resolveDir: root },
    bundle: true,
    platform: 'browser',
    format: 'esm',
    minify: true,
    write: false,
    metafile: true,
    absWorkingDir: root,
  });
  const foreign = Object.keys(metafile.inputs).filter((path) => path !== '<stdin>' && !path.startsWith('dist/client/'));
  assert.equal(foreign.sort(), ['dist/database/schema/jobNames.js', 'dist/protocol/unknown.js']);
  assert.not.ok(metafile.inputs['dist/client/node.js']);
  const { contents, text } = outputFiles[0] ?? { contents: new Uint8Array(), text: '' };
  assert.not.match(text, /\bnode:|\brequire\(/);
  assert.match(text, 'LogError');
  assert.ok(gzipSync(contents).length <= 30 * 1024, `${gzipSync(contents).length} bytes gzipped`);
});

// One import of a module for Node would bring in Node's globals, and the build would accept them in the whole library.
Package("has a client that is compiled without Node's types", () => {
  const compiler = join(root, 'node_modules/typescript/bin/tsc');
  const args = [compiler, '--project', 'client', '--listFilesOnly'];
  const files = execFileSync(process.execPath, args, { cwd: root, encoding: 'utf8' });
  assert.match(files, 'client/index.ts');
  assert.not.match(files, '@types/node/', 'To see why, run: npx tsc --project client --explainFiles');
});

Package('references only files that exist', () => {
  assert.ok(named.length >= 7);
  for (const path of named) assert.ok(existsSync(join(root, path)), path);
});

Package.run();
