/**
 * Lays out the statecharts: `node ui/layout.mjs` writes ui/actors/layouts.json.
 *
 * Machines rarely change and a layout engine is large, so the layout is computed here and the page only gets coordinates. Each
 * chart is laid out twice: `small`, with only timers labeled, for showing next to the events; and `whole`, with events and
 * guards. A test compares the charts' digests with those in the file, and names this command if they differ.
 */
import { execSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import Elk from 'elkjs';
import { arranged, placements } from './actors/arranging.ts';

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

if (import.meta.main) {
  const { chartsOf } = await import('../actors/observer/chart.ts');
  const { nodeMachine } = await import('../actors/node.ts');
  const layouts = await layoutsOf(chartsOf(nodeMachine));
  const file = join(import.meta.dirname, 'actors', 'layouts.json');
  writeFileSync(file, JSON.stringify(layouts));
  execSync('npx biome format --write actors/layouts.json', { cwd: import.meta.dirname });
  process.stdout.write(`${Object.keys(layouts).length} charts laid out\n`);
}
