/**
 * Lays out the statecharts: `node ui/layout.mjs [folder of the build]` writes ui/actors/layouts.json.
 *
 * Machines rarely change and a layout engine is large, so the layout is computed here and the page only gets coordinates. Each
 * chart is laid out twice: `small`, with only timers labeled, for showing next to the events; and `whole`, with events and
 * guards. A test compares the charts' digests with those in the file, and names this command if they differ.
 *
 * This is plain JavaScript because it is not part of the build.
 */
import { writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import Elk from 'elkjs';
import { arranged, placements } from './actors/arranging.ts';

const here = dirname(fileURLToPath(import.meta.url));
/** The space for a chart in a window of 1280 by 720 pixels. */
const room = { small: { width: 760, height: 400 }, whole: { width: 1180, height: 640 } };

export async function layoutsOf(charts) {
  const elk = new Elk();
  const layouts = {};
  for (const chart of charts) {
    const best = (kind) => arranged(elk, chart, { kind, room: room[kind], placements });
    layouts[chart.id] = { hash: chart.hash, small: await best('small'), whole: await best('whole') };
  }
  return layouts;
}

const lineWidth = 120;
/** Formats JSON as this project's formatter does: anything that fits on one line stays on one line. */
function textOf(value, indent = '', used = indent.length) {
  if (typeof value !== 'object') return JSON.stringify(value);
  const isList = Array.isArray(value);
  const entries = Object.entries(value);
  const named = (key) => (isList ? '' : `${JSON.stringify(key)}: `);
  const flat = entries.map(([key, one]) => named(key) + textOf(one, '', Number.NEGATIVE_INFINITY)).join(', ');
  const line = isList ? `[${flat}]` : `{ ${flat} }`;
  if (used + line.length + 1 <= lineWidth) return line;
  const inner = `${indent}  `;
  const lines = entries.map(([key, one]) => {
    const name = named(key);
    return `${inner}${name}${textOf(one, inner, inner.length + name.length)}`;
  });
  return `${isList ? '[' : '{'}\n${lines.join(',\n')}\n${indent}${isList ? ']' : '}'}`;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const built = resolve(process.argv[2] ?? join(here, '..', 'dist'));
  const load = (file) => import(pathToFileURL(join(built, file)).href);
  const [{ chartsOf }, { nodeMachine }] = await Promise.all([load('actors/observer/chart.js'), load('actors/node.js')]);
  const layouts = await layoutsOf(chartsOf(nodeMachine));
  const file = join(here, 'actors', 'layouts.json');
  writeFileSync(file, `${textOf(layouts)}\n`);
  process.stdout.write(`${Object.keys(layouts).length} charts laid out\n`);
}
