/** What a program gets: real nodes and a library, either both of a kept release or both of the current build. */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { appendFileSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import * as client from '../../../client/node.ts';
import * as xstate from '../../../client/xstate.ts';
import { root } from '../../../scripts/test/testRun.ts';
import { type HttpAnswer, type HttpCall, type RealCluster, withCluster } from '../../support/realCluster.ts';
import { everyFolder } from '../../support/realNode.ts';
import { libraryOf } from '../../support/releases.ts';
import { untilTrue } from '../../support/waiting.ts';
import type { OwnNodes, Program } from './change.ts';

export interface World {
  readonly library: typeof client & typeof xstate;
  readonly cluster: RealCluster;
  /** A client with all rights. */
  readonly log: client.Log<string>;
  /** What the program's clients have reported. */
  readonly notices: string[];
  /** One for each of the program's `rights`. */
  readonly tokens: readonly string[];
  /** Another client, which is closed when the program ends. */
  connect(token?: string): client.Log<string>;
  /** Posts the body as JSON, or without one sends a GET. A string is sent as it is. */
  call(path: string, body?: unknown, token?: string): Promise<HttpAnswer>;
  /** Creates a queue, and waits until it is ready. A new queue whose jobs came first is not ready at once, and has lower limits meanwhile. */
  declare(queue: string): Promise<void>;
  /** Resolves with what the command prints. */
  command(...args: string[]): Promise<string>;
  /** Adds a token to the running nodes' file. */
  addToken(rights: string): string;
}

export const ownerToken = 'the-token-of-the-owner';

const digestOf = (text: string): string => createHash('sha256').update(text).digest('hex');
const tokenOf = (rights: string): string => `token-${digestOf(rights).slice(0, 24)}`;
const lineOf = (rights: string): string =>
  `t${digestOf(rights).slice(0, 8)} ${rights} sha256:${digestOf(tokenOf(rights))}\n`;

/** No release's command is kept. To try a program with it, set RELEASE_CHECKOUT to a built checkout of that release. */
function commandOf(release: string | undefined, args: readonly string[]): string {
  const main = pathToFileURL(join((release && process.env.RELEASE_CHECKOUT) || root, 'dist', 'command', 'main.js'));
  return `import { main } from '${main}'; process.exitCode = await main(${JSON.stringify(args)});`;
}

/** Starts nodes for these programs, and runs them at the same time. Resolves with a text for each one that has failed. */
export async function failuresOf(
  release: string | undefined,
  programs: readonly Program[],
  { count, symptoms }: OwnNodes = { count: 1 },
): Promise<string[]> {
  const folder = mkdtempSync(join(tmpdir(), 'dlog-changes-'));
  everyFolder.add(folder);
  const tokenFile = join(folder, 'tokens');
  const allRights = new Set(['metrics', ...programs.flatMap(({ rights = [] }) => rights)]);
  writeFileSync(tokenFile, [...allRights].map(lineOf).join(''), { mode: 0o600 });
  const symptomsFile = join(folder, 'symptoms');
  writeFileSync(symptomsFile, JSON.stringify(symptoms ?? {}));
  const preload = new URL('../../../tools/torture/sick/symptoms.js', import.meta.url);
  const env = {
    API_TOKEN: ownerToken,
    API_TOKEN_FOR: 'all',
    TOKENS_FILE: tokenFile,
    ...(symptoms && { NODE_OPTIONS: `--import=${preload}`, SYMPTOMS_FILE: symptomsFile }),
  };
  const library = release ? await libraryOf(release) : { ...client, ...xstate };
  const failures: string[] = [];
  await withCluster({ nodes: count, env, ...(release && { release }) }, async (cluster) => {
    cluster.start();
    await cluster.ready();
    const run = (program: Program): Promise<unknown> =>
      runIn({ library, cluster, release, tokenFile }, program).catch((error) =>
        failures.push(`"${program.name}" has failed:\n${error.details ?? ''}\n${error.stack}`),
      );
    await Promise.all(programs.map(run));
  });
  return failures;
}

interface Setting extends Pick<World, 'library' | 'cluster'> {
  readonly release: string | undefined;
  readonly tokenFile: string;
}

/** A program that hangs must not hide the results of the others. */
const patienceMs = 120_000;

async function runIn({ library, cluster, release, tokenFile }: Setting, program: Program): Promise<void> {
  const urls = cluster.nodes.map(({ port }) => `http://127.0.0.1:${port}`);
  const logs: client.Log<string>[] = [];
  const notices: string[] = [];
  const connect = (auth = ownerToken): client.Log<string> => {
    const log = library.connect(urls, { auth, notice: (text) => notices.push(text) });
    logs.push(log);
    return log;
  };
  const world: World = {
    library,
    cluster,
    log: connect(),
    notices,
    tokens: (program.rights ?? []).map(tokenOf),
    connect,
    call(path, body, token = ownerToken) {
      const answer = cluster.node(1).call(path, requestOf(body, token));
      answer.catch(() => {}); // A program that has failed no longer awaits its calls.
      return answer;
    },
    async declare(queue) {
      await cluster.node(1).call(`/v1/queues/${queue}`, { ...requestOf({}, ownerToken), method: 'PUT' });
      await untilTrue(queue, async () => (await world.call(`/v1/queues/${queue}/count?state=done`)).status === 200);
    },
    async command(...args) {
      const options = { env: { ...process.env, API_TOKEN: ownerToken } };
      const line = ['--input-type=module', '--eval', commandOf(release, [...args, '--urls', urls.join()])];
      return (await promisify(execFile)(process.execPath, line, options)).stdout;
    },
    addToken(rights) {
      appendFileSync(tokenFile, lineOf(rights));
      return tokenOf(rights);
    },
  };
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`it hangs, after these notices:\n${notices.join('\n')}`)), patienceMs);
  });
  await Promise.race([program.run(world), late]).finally(() => {
    clearTimeout(timer);
    return Promise.all(logs.map((log) => log.close({ timeoutMs: 0 })));
  });
}

function requestOf(body: unknown, token: string): HttpCall {
  const headers = { Authorization: `Bearer ${token}` };
  if (body === undefined) return { headers };
  const text = typeof body === 'string' ? body : JSON.stringify(body);
  return { method: 'POST', headers: { ...headers, 'Content-Type': 'application/json' }, body: text };
}

/** The numbers from 0 to `count - 1`. */
export const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

/** A promise, and the function that resolves it. */
export function gate(): { readonly opened: Promise<void>; open(): void } {
  let open = (): void => {};
  const opened = new Promise<void>((resolve) => {
    open = resolve;
  });
  return { opened, open };
}
