/**
 * Builds the dashboard from `ui/` into `dist/ui/` (or a given directory), in the form in which a node serves it.
 *
 *   index.html          served at /dashboard, revalidated on every load
 *   assets/name-HASH.*  served at /dashboard/assets/, cached forever because the name changes with the content
 *   icon.svg            served at /dashboard/icon.svg
 *
 * This is plain JavaScript because it runs before anything is compiled. Each page is a separate chunk, loaded when it is first
 * shown. The previous build's files are removed; other files in the directory are left alone.
 */
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

const here = dirname(fileURLToPath(import.meta.url));

/** The charts have their own titles and legends, so the first page can do without uPlot's styles for those. */
const unusedStyles = /\.u-(?:title|legend|inline|series)[^{}]*\{[^}]*\}|font-family:[^;]*;/g;
const load = ({ path }) => ({ contents: readFileSync(path, 'utf8').replace(unusedStyles, ''), loader: 'css' });
const leanCharts = { name: 'lean charts', setup: ({ onLoad }) => onLoad({ filter: /uPlot\.min\.css$/ }, load) };

/** ELK lays out the charts of workflows in a Web Worker. Its file is copied unchanged, after the notice that its licence requires. */
function withElkLicence({ path }) {
  const folder = join(dirname(path), '..');
  const { version } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  const licence = readFileSync(join(folder, 'LICENSE.md'), 'utf8').replaceAll('*/', '* /');
  const notice = `elkjs ${version}, unmodified, under the EPL-2.0. Source: https://github.com/kieler/elkjs and https://github.com/eclipse/elk`;
  return { contents: `/*! ${notice}\n\n${licence}*/\n${readFileSync(path, 'utf8')}`, loader: 'file' };
}
const elkWorker = {
  name: 'ELK worker',
  setup: ({ onLoad }) => onLoad({ filter: /elk-worker\.min\.js$/ }, withElkLicence),
};

export async function buildPage(out) {
  rmSync(join(out, 'assets'), { recursive: true, force: true });
  mkdirSync(join(out, 'assets'), { recursive: true });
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
  const nameOf = (source) => basename(made.find(([, { entryPoint }]) => entryPoint === source)?.[0] ?? '');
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
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  await buildPage(process.argv[2] ?? join(here, '..', 'dist', 'ui'));
}
