/**
 * Runs the commands in the README and docs/api.md against a real cluster, line by line, and compares the output. Ids must
 * match. Other numbers are times, so they may differ.
 */

import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { pause, type RealCluster, untilTrue, withCluster } from '../support/realCluster.ts';

interface Shown {
  readonly command: string;
  readonly output: string;
}

/** The order matters: the second page continues where the first ends. */
const pages = ['README.md', 'docs/api.md']
  .map((path) => readFileSync(join(import.meta.dirname, `../../${path}`), 'utf8'))
  .join('\n');

/** The commands and outputs of the console blocks, in order. `npm` commands are tested elsewhere. */
const shown: readonly Shown[] = [...pages.matchAll(/^```console\n([\s\S]*?)^```$/gm)].flatMap(([, block = '']) =>
  block
    .split(/^\$ /m)
    .slice(1)
    .map((text) => {
      const end = text.indexOf('\n');
      return { command: text.slice(0, end), output: text.slice(end + 1).trim() };
    })
    .filter(({ command }) => !command.startsWith('npm')),
);

/** `--json` was added in curl 7.82. */
function curlIsThere(): boolean {
  const [, major = 0, minor = 0] =
    /^curl (\d+)\.(\d+)/.exec(spawnSync('curl', ['--version']).stdout?.toString() ?? '') ?? [];
  if (Number(major) > 7 || (Number(major) === 7 && Number(minor) >= 82)) return true;
  const advice = 'curl 7.82 or newer is not installed (apt-get install curl)';
  if (process.env.CI !== undefined && process.env.CI !== '' && process.env.CI !== 'false') throw new Error(advice);
  process.stdout.write(`\nskipped: ${advice}\n`);
  return false;
}

/** Adapts a documented command to this cluster's ports and Lamport tokens. */
function typed(command: string, cluster: RealCluster, tokens: ReadonlyMap<string, string>): string {
  const ported = command.replace(/127\.0\.0\.1:800(\d)/g, (_, n) => `127.0.0.1:${cluster.node(Number(n)).port}`);
  const tokened = ported.replace(/(lamport-time: )(\d+)/, (_, name, time) => `${name}${tokens.get(time) ?? time}`);
  // A live tail never ends by itself, so give curl a time limit.
  return tokened
    .replace('curl --no-buffer', 'curl --max-time 1 --no-buffer')
    .replaceAll(/\bcurl (?!--silent)/g, 'curl --silent ');
}

/** Every number but ids and counts becomes 0. */
const masked = (text: string): string =>
  text.replace(/"(?:id|first_id|count)":\d+|\d+(?:\.\d+)?(?:e-?\d+)?/g, (found) =>
    found.startsWith('"') ? found : '0',
  );

const Readme = suite('README and docs/api.md');
const run = curlIsThere() ? Readme : Readme.skip;

run('show what a cluster really answers', async () => {
  assert.ok(shown.length > 20, `${shown.length} commands are shown`);
  await withCluster({}, async (cluster) => {
    cluster.start();
    await cluster.ready();
    await cluster.leads(3); // The pages assume this leader.
    const tokens = new Map<string, string>();
    for (const { command, output } of shown) {
      if (output.includes('"NO_LEADER"')) {
        for (const id of [2, 3]) await cluster.kill(id);
        await untilTrue('1 to know', async () => (await cluster.node(1).health())?.status === 503);
      } else {
        // A read without a token may reach another node a few milliseconds too early. A person typing is never that fast.
        for (const node of cluster.nodes) await node.messages();
      }
      const line = typed(command, cluster, tokens);
      const found = await answerTo(line, (text) => mask(text) === mask(output));
      const [shownToken, realToken] = [output, found].map((text) => /^Lamport-Time: (\d+)/m.exec(text)?.[1]);
      if (shownToken !== undefined && realToken !== undefined) tokens.set(shownToken, realToken);
      assert.is(mask(found), mask(output), line);
    }
  });
});

/** Runs a command. Reads are retried for a while: there may briefly be no leader, or a time-limited tail may be slow. */
async function answerTo(line: string, isAsShown: (text: string) => boolean): Promise<string> {
  const ask = (): string => spawnSync('bash', ['-c', line], { encoding: 'utf8', timeout: 20_000 }).stdout.trim();
  let found = ask();
  if (/ --(?:json|data|request) /.test(line)) return found;
  for (let again = 0; again < 10 && !isAsShown(found); again++) {
    await pause(500);
    found = ask();
  }
  return found;
}

/** Also masks the latency samples, which a node has only if it led briefly. */
const mask = (text: string): string => masked(text).replace(/("latency_measurements":)\[.*?\]/, '$1[]');

Readme.run();
