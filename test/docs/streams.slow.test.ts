/** Runs the curl examples of docs/streams.md and docs/jobs.md, and the syslog-ng configuration, against a node. */

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../client/node.ts';
import type { TestNode } from '../../testing/cluster.ts';
import { needs } from '../support/needs.ts';
import { atNodes, callAt } from '../support/nodeCalls.ts';
import { until } from '../support/waiting.ts';

const textOf = (page: string): string => readFileSync(new URL(`../../docs/${page}`, import.meta.url), 'utf8');
const blocksOf = (language: string, page = 'streams.md'): string[] =>
  [...textOf(page).matchAll(/^```(\w+)\n([\s\S]*?)^```$/gm)].flatMap(([, name, text = '']) =>
    name === language ? [text] : [],
  );
/** Leaves out proxy settings, so that every request stays on loopback. */
const env = { PATH: process.env.PATH };

const Page = suite('docs/streams.md');

/** A command gets the real offsets in place of those that earlier outputs have shown. */
async function runExamples(node: TestNode, page: string, count: number): Promise<void> {
  const offsets = /\d{16}_/g;
  const blurred = (text: string): string => text.trim().replace(offsets, '_');
  const real = new Map<string, string | undefined>();
  const examples = blocksOf('console', page)
    .join('')
    .split(/^\$ /m)
    .filter((example) => example.startsWith('curl'));
  assert.ok(examples.length >= count);
  for (const example of examples) {
    const [command = '', ...shown] = example.split('\n');
    const local = command.replace(/:800\d/, `:${node.port}`).replace(offsets, (offset) => real.get(offset) ?? offset);
    const { stdout } = await promisify(execFile)('sh', ['-c', local], { env });
    assert.is(blurred(stdout), blurred(shown.join('\n')), command);
    for (const [i, offset] of (shown.join().match(offsets) ?? []).entries())
      real.set(offset, stdout.match(offsets)?.[i]);
  }
}

(needs('curl') ? Page : Page.skip)(
  'shows what its curl commands print, and so does docs/jobs-over-http.md',
  atNodes(async ([node]) => {
    await runExamples(node, 'streams.md', 4);
    await runExamples(node, 'jobs-over-http.md', 3);
    const log = connect(node.url);
    assert.equal(
      await log
        .queue('pdf')
        .job('17')
        .status()
        .finally(() => log.close()),
      { state: 'cancelled' },
    );
  }),
);

const shippedLines = (node: TestNode, count: number): Promise<string[]> =>
  until(`${count} lines from syslog-ng`, async () => {
    const { status, body } = await callAt(node, '/v1/stream/logs/app');
    const messages = status === 200 ? (JSON.parse(String(body)) as { line: string }[]) : [];
    return messages.length >= count ? messages.map(({ line }) => line) : undefined;
  });

(needs('syslog-ng') ? Page : Page.skip)(
  'has a syslog-ng configuration that ships lines in order, across a restart',
  atNodes(
    async ([node], cluster) => {
      const folder = mkdtempSync(join(tmpdir(), 'dlog-syslog-'));
      const file = (name: string): string => join(folder, name);
      const lines = ['a "quoted" \\ word', 'café\t三', ...Array.from({ length: 2_500 }, (_, i) => `line ${i}`)];
      writeFileSync(file('app.log'), `${lines.join('\n')}\n`);
      writeFileSync(file('ship.conf'), blocksOf('conf').join(''));
      const ownFiles = ['persist-file', 'pidfile', 'control'].map((option) => `--${option}=${file(option)}`);
      const shipper = spawn('syslog-ng', ['--foreground', '--cfgfile', file('ship.conf'), '--no-caps', ...ownFiles], {
        env: { ...env, LOG_FILE: file('app.log'), NODE_URL: node.url },
        stdio: ['ignore', 'ignore', 'inherit'],
      });
      const ended = once(shipper, 'close');
      try {
        assert.equal(await shippedLines(node, lines.length), lines);
        await node.stop();
        appendFileSync(file('app.log'), 'written while the node was down\n');
        await node.start();
        await cluster.settle();
        assert.equal(await shippedLines(node, lines.length + 1), [...lines, 'written while the node was down']);
      } finally {
        shipper.kill('SIGKILL');
        await ended;
        rmSync(folder, { recursive: true });
      }
    },
    { nodes: 1 },
  ),
);

Page.run();
