/**
 * Builds the dashboard from `ui/` into a given directory, in the form in which a node serves it.
 *
 *   index.html          served at /dashboard, revalidated on every load
 *   assets/name-HASH.*  served at /dashboard/assets/, cached forever because the name changes with the content
 *   icon.svg            served at /dashboard/icon.svg
 *
 * Each page is a separate chunk, loaded when it is first shown.
 */
import { copyFileSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { build, type OnLoadArgs, type OnLoadResult, type Plugin } from 'esbuild';
import { root } from './folders.ts';

const here = join(root, 'ui');

/** The charts have their own titles and legends, so the first page can do without uPlot's styles for those. */
const unusedStyles = /\.u-(?:title|legend|inline|series)[^{}]*\{[^}]*\}|font-family:[^;]*;/g;
const load = ({ path }: OnLoadArgs): OnLoadResult => ({
  contents: readFileSync(path, 'utf8').replace(unusedStyles, ''),
  loader: 'css',
});
const leanCharts: Plugin = { name: 'lean charts', setup: ({ onLoad }) => onLoad({ filter: /uPlot\.min\.css$/ }, load) };

/** ELK lays out the charts of workflows in a Web Worker. Its file is copied unchanged, after the notice that its licence requires. */
function withElkLicence({ path }: OnLoadArgs): OnLoadResult {
  const folder = join(dirname(path), '..');
  const { version } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  const licence = readFileSync(join(folder, 'LICENSE.md'), 'utf8').replaceAll('*/', '* /');
  const notice = `elkjs ${version}, unmodified, under the EPL-2.0. Source: https://github.com/kieler/elkjs and https://github.com/eclipse/elk`;
  return { contents: `/*! ${notice}\n\n${licence}*/\n${readFileSync(path, 'utf8')}`, loader: 'file' };
}
const elkWorker: Plugin = {
  name: 'ELK worker',
  setup: ({ onLoad }) => onLoad({ filter: /elk-worker\.min\.js$/ }, withElkLicence),
};

export async function buildPage(out: string): Promise<void> {
  const { metafile } = await build({
    entryPoints: { main: join(here, 'main.tsx'), style: join(here, 'style.css'), pages: join(here, 'pages.css') },
    outdir: resolve(out, 'assets'),
    entryNames: '[name]-[hash]',
    chunkNames: '[name]-[hash]',
    bundle: true,
    splitting: true,
    format: 'esm',
    target: ['chrome123', 'firefox128', 'safari17.5'], // The first versions with light-dark() and @property.
    jsx: 'automatic',
    jsxImportSource: 'preact',
    minify: true,
    plugins: [leanCharts, elkWorker],
    legalComments: 'none',
    metafile: true,
    absWorkingDir: here,
    logLevel: 'warning',
  });
  const made = Object.entries(metafile.outputs);
  const nameOf = (source: string): string =>
    basename(made.find(([, { entryPoint }]) => entryPoint === source)?.[0] ?? '');
  // Preload the entry point's imports in parallel, to save round trips.
  const parts = made
    .filter(([, { entryPoint }]) => entryPoint === 'main.tsx')
    .flatMap(([, { imports }]) => imports.filter(({ kind }) => kind === 'import-statement'))
    .map(({ path }) => `<link rel="modulepreload" href="./dashboard/assets/${basename(path)}" />\n    `);
  const page = readFileSync(join(here, 'index.html'), 'utf8')
    .replace('<script', `${parts.join('')}<script`)
    .replace('main.tsx', nameOf('main.tsx'))
    .replace('style.css', nameOf('style.css'))
    .replace('pages.css', nameOf('pages.css'));
  writeFileSync(join(out, 'index.html'), page);
  copyFileSync(join(here, 'icon.svg'), join(out, 'icon.svg'));
  // The previous build's files go last, because a running node may be serving this folder.
  const current = new Set(made.map(([path]) => basename(path)));
  for (const name of readdirSync(join(out, 'assets'))) if (!current.has(name)) rmSync(join(out, 'assets', name));
}
