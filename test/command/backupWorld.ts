/** A log, its backup file, and the real code of `backup` and `restore`, all in this process. */
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { connect, LogError } from '../../client/node.ts';
import { saveLog } from '../../scripts/command/backup.ts';
import { ExitError } from '../../scripts/command/exitError.ts';
import { Progress } from '../../scripts/command/progress.ts';
import { restoreLog } from '../../scripts/command/restore.ts';
import { aLocalNode, type LocalNode, rescueFolder } from './localNode.ts';

const timeoutMs = 30_000;
const progress = new Progress({ isTTY: false } as typeof process.stderr);

export interface Interference {
  /** Runs before each request. */
  beforeRequest?(interrupt: () => void): Promise<unknown>;
  /** Returns how many lines of a list arrive before its connection breaks. */
  linesBeforeBreak?(): number;
}

function fetchWith({ beforeRequest, linesBeforeBreak }: Interference, interrupt: () => void): typeof fetch {
  return async (url, init) => {
    await beforeRequest?.(interrupt);
    const answer = await fetch(url, init);
    if (!answer.ok || linesBeforeBreak === undefined) return answer;
    const lines = (await answer.text()).split(/(?<=\n)/);
    const count = linesBeforeBreak();
    if (count >= lines.length) return new Response(lines.join(''), answer);
    async function* body(): AsyncGenerator<Buffer> {
      yield Buffer.from(lines.slice(0, count).join(''));
      throw new Error('the connection broke');
    }
    return new Response(body(), answer);
  };
}

/** Resolves with the message of a failure that the command would report, or with undefined where it would exit with 0. */
const failureOf = (work: Promise<unknown>): Promise<string | undefined> =>
  work.then(
    () => undefined,
    (error: unknown) => {
      if (error instanceof ExitError || error instanceof LogError) return error.message;
      throw error;
    },
  );

export class BackupWorld {
  readonly #root = mkdtempSync(join(tmpdir(), 'dlog-backup-'));
  #names = 0;
  #folder = this.newPath();
  node!: LocalNode;
  path = this.newPath();
  /** Every id that the log has given, in order, with its message. That includes messages that were trimmed or lost. */
  readonly given = new Map<number, string>();
  warnings = '';

  newPath(): string {
    return join(this.#root, `${++this.#names}`);
  }

  async start(): Promise<void> {
    this.node = await aLocalNode(this.#folder);
  }
  async end(): Promise<void> {
    await this.node.stop();
    rmSync(this.#root, { recursive: true });
  }

  async append(count: number): Promise<void> {
    const texts = Array.from({ length: count }, () => `é\r\n${++this.#names}`);
    const firstId = await this.node.append(texts);
    for (const [i, text] of texts.entries()) this.given.set(firstId + i, text);
  }

  /** Rescues a copy of the node's folder that lacks whatever `lost` appends. */
  async rescue(lost: () => Promise<unknown>): Promise<void> {
    const copy = this.newPath();
    await this.node.stop();
    cpSync(this.#folder, copy, { recursive: true, filter: (path) => !path.includes('.lock') });
    await this.start();
    await lost();
    await this.node.stop();
    this.#folder = copy;
    await rescueFolder(copy);
    await this.start();
  }

  /** Starts another, empty log. */
  async replace(): Promise<void> {
    await this.node.stop();
    this.#folder = this.newPath();
    this.given.clear();
    await this.start();
  }

  async backup({
    isStale = false,
    ...interference
  }: Interference & { isStale?: boolean } = {}): Promise<string | undefined> {
    const ctrlC = new AbortController();
    const log = connect([this.node.url], { timeoutMs, fetch: fetchWith(interference, () => ctrlC.abort()) });
    const warn = (text: string): void => {
      this.warnings += text;
    };
    const job = { log, path: this.path, isStale, signal: ctrlC.signal, progress, warn };
    return failureOf(saveLog(job)).finally(() => log.close());
  }

  async restoreInto({ url }: LocalNode, interference: Interference = {}): Promise<string | undefined> {
    const log = connect([url], { timeoutMs, fetch: fetchWith(interference, () => {}) });
    const { signal } = new AbortController();
    const job = { log, target: { urls: [url], timeoutMs }, path: this.path, signal, progress, warn: () => {} };
    return failureOf(restoreLog(job)).finally(() => log.close());
  }

  async withNewNode<T>(use: (node: LocalNode) => Promise<T>): Promise<T> {
    const node = await aLocalNode();
    return use(node).finally(() => node.stop());
  }

  /** Restores the file into a new cluster. Returns that cluster's messages, and the id that it gives next. */
  restored(): Promise<{ readonly messages: [number, string][]; readonly nextId: number }> {
    return this.withNewNode(async (node) => {
      assert.is(await this.restoreInto(node), undefined);
      return { messages: await node.messages(), nextId: await node.append(['next']) };
    });
  }
}

export const inBackupWorld = (body: (world: BackupWorld) => Promise<void>) => async (): Promise<void> => {
  const world = new BackupWorld();
  await world.start();
  await body(world).finally(() => world.end());
};
