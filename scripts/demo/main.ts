/**
 * `npm run demo`: plays a scripted failover on three dashboards side by side, and records a video of it.
 *
 *   arguments, programs > cluster > browser > play and record the scenes > video and loop
 *
 * - Missing programs are reported before anything is started.
 * - However the demo ends, even by Ctrl-C, everything that it started is stopped.
 */
import { mkdirSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { optionsOrExit } from '../../command/shared/arguments.ts';
import { type AtEnd, withCleanup } from '../experiment/cleanup.ts';
import { startCluster, Unusable } from '../experiment/cluster.ts';
import { type Say, sayOn } from '../experiment/say.ts';
import { LeaderWatch } from '../experiment/watch.ts';
import { parseCommandLine, usage, type Wanted } from './commandLine.ts';
import { cut, encode, filmArguments, lengthMs, loopArguments, type Picture } from './film.ts';
import { loopOf, type Marks } from './pace.ts';
import { Missed, type Played, play } from './play.ts';
import { type Recording, record } from './recording.ts';
import { openBrowser, Stage } from './stage.ts';
import { standingOf } from './stagePage.ts';
import { type Tools, toolsFor } from './tools.ts';
import { numbersOf, words } from './words.ts';

/** How long the last frame is shown. */
const lastMs = 1_000;
const megabyte = 1_000_000;
const sizeOf = (path: string): string => `${(statSync(path).size / megabyte).toFixed(1)} MB`;

interface Shot {
  readonly played: Played;
  readonly pictures: readonly Picture[];
}

async function shoot(wanted: Wanted, tools: Tools, folder: string, atEnd: AtEnd, say: Say): Promise<Shot> {
  const { language, headed, speed } = wanted;
  say.line('starting three nodes and a browser …');
  const starting = startCluster({ nodes: 3, port: null, wan: false });
  atEnd(async () => (await starting).end());
  const cluster = await starting;
  const launching = openBrowser(tools.chromium, headed);
  atEnd(async () => (await launching).close());
  const browser = await launching;
  const [first] = cluster.nodes;
  const stage = await Stage.open(browser, cluster.nodes, first?.url ?? '', language);
  const w = words[language];
  const standings = new LeaderWatch(cluster, Date.now).start({
    everyMs: 25,
    // A dead node refuses connections at once, so a long timeout costs nothing and keeps a busy node from looking dead.
    answerWithinMs: 5_000,
    changed: (node, health) => {
      const kind = standingOf(node, health);
      stage.standing(node, kind, w[kind]).catch(() => {});
    },
  });
  atEnd(() => standings.stop());
  const numbers = numbersOf(language);
  const began = performance.now();
  const scene = (name: string): void => {
    say.line(`  ${((performance.now() - began) / 1000).toFixed(0).padStart(3)} s  ${name}`);
  };
  let recording: Recording | undefined;
  if (wanted.out !== null) recording = await record(stage.page, folder);
  const played = await play({ cluster, stage, standings, words: w, numbers, speed, say: scene });
  await recording?.stop();
  return { played, pictures: recording?.pictures ?? [] };
}

async function encodeVideos(
  pictures: readonly Picture[],
  marks: Marks,
  { out, folder, ffmpeg }: { readonly out: string; readonly folder: string; readonly ffmpeg: string },
  atEnd: AtEnd,
  say: Say,
): Promise<void> {
  mkdirSync(out, { recursive: true });
  const [first, last] = [pictures[0], pictures.at(-1)];
  if (first === undefined || last === undefined) throw new Missed('the browser gave no pictures');
  const whole = [{ fromMs: first.atMs, toMs: last.atMs + lastMs }];
  for (const [name, stretches, argumentsOf] of [
    ['demo.webm', whole, filmArguments],
    ['failover.webp', loopOf(marks), loopArguments],
  ] as const) {
    const path = join(out, name);
    const shown = cut(pictures, stretches);
    let shownTenths = -1;
    const encoding = encode(ffmpeg, folder, shown, argumentsOf, path, (share) => {
      const tenths = Math.floor(10 * share);
      if (tenths > shownTenths) say.progress(`${name}: ${10 * tenths} %`);
      shownTenths = tenths;
    });
    atEnd(() => encoding.end());
    await encoding.done;
    say.line(`${path}: ${(lengthMs(shown) / 1000).toFixed(1)} s, ${sizeOf(path)}`);
  }
}

async function perform(wanted: Wanted, tools: Tools, atEnd: AtEnd, say: Say): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'dlog-demo-'));
  atEnd(() => rmSync(folder, { recursive: true, force: true, maxRetries: 3 }));
  const { played, pictures } = await shoot(wanted, tools, folder, atEnd, say);
  const { acknowledged, messages, lost, doubled, violations } = played;
  say.line(
    `${acknowledged} writes acknowledged, ${messages} messages in each log: ${lost} lost, ${doubled} doubled, ${violations} causality violations`,
  );
  if (wanted.out !== null && tools.ffmpeg !== null) {
    await encodeVideos(pictures, played.marks, { out: wanted.out, folder, ffmpeg: tools.ffmpeg }, atEnd, say);
  }
}

async function main(say: Say): Promise<number> {
  const wanted = optionsOrExit('npm run demo', parseCommandLine(process.argv.slice(2)), usage);
  const tools = toolsFor(wanted.out !== null); // Check before anything is started.
  if ('chromium' in tools) {
    await withCleanup((atEnd) => perform(wanted, tools, atEnd, say));
    return 0;
  }
  process.stderr.write(`npm run demo:\n  ${tools.join('\n  ')}\n`);
  return 2;
}

if (import.meta.main) {
  process.stdout.on('error', () => {}); // Keep running if the reader of our output has gone.
  try {
    process.exitCode = await main(sayOn(process.stdout));
  } catch (error) {
    const isExpected = error instanceof Unusable || error instanceof Missed;
    process.stderr.write(`npm run demo: ${isExpected ? error.message : ((error as Error).stack ?? error)}\n`);
    process.exitCode = error instanceof Unusable ? 2 : 1;
  }
}
