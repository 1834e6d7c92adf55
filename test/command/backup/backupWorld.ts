/** A log, its backup file, and the real code of `backup` and `restore`, all in this process. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import * as assert from 'uvu/assert';
import { connect, LogError } from '../../../client/node.ts';
import { saveLog } from '../../../command/backup/backup.ts';
import type { RestoreJob } from '../../../command/backup/jobs.ts';
import { restoreLog } from '../../../command/backup/restore.ts';
import { ExitError } from '../../../command/shared/exitError.ts';
import { Progress } from '../../../command/shared/progress.ts';
import { worldSuite } from '../../support/worldSuite.ts';
import { LocalNode, rescued, withLocalNode } from '../localNode.ts';

const timeoutMs = 30_000;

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
  node!: LocalNode;
  path = this.newPath();
  /** Every id that the log has given, in order, with its message. That includes messages that were trimmed or lost. */
  readonly given = new Map<number, string>();
  warnings = '';

  newPath(): string {
    return join(this.#root, `${++this.#names}`);
  }

  async start(): Promise<void> {
    this.node = await LocalNode.start();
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

  /** Rescues a copy of the node's disk that lacks whatever `lost` appends. */
  async rescue(lost: () => Promise<unknown>): Promise<void> {
    const copy = this.node.files();
    await lost();
    await this.node.restart(await rescued(copy, this.newPath()));
  }

  /** Starts another, empty log. */
  async replace(): Promise<void> {
    this.given.clear();
    await this.node.restart(new Map());
  }

  backup({ isStale = false, ...interference }: Interference & { isStale?: boolean } = {}): Promise<string | undefined> {
    return this.#run(this.node, interference, (job) => saveLog({ ...job, isStale }));
  }
  restoreInto(node: LocalNode, interference: Interference = {}): Promise<string | undefined> {
    return this.#run(node, interference, (job) => restoreLog({ ...job, warn: () => {} }, true));
  }

  #run({ url }: LocalNode, interference: Interference, work: (job: RestoreJob) => Promise<unknown>) {
    const ctrlC = new AbortController();
    const { signal } = ctrlC;
    const log = connect([url], { timeoutMs, fetch: fetchWith(interference, () => ctrlC.abort()) });
    const unused = new PassThrough();
    const io = { env: {}, stdin: unused, stdout: unused, stderr: unused, catchInterrupt: () => signal };
    const warn = (text: string): void => {
      this.warnings += text;
    };
    const job = { log, target: { urls: [url], timeoutMs }, io, signal, progress: new Progress(unused), warn };
    return failureOf(work({ ...job, path: this.path })).finally(() => log.close());
  }

  /** Restores the file into a new cluster. Returns that cluster's messages, and the id that it gives next. */
  restored(): Promise<{ readonly messages: [number, string][]; readonly nextId: number }> {
    return withLocalNode(async (node) => {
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

export const backupSuite = worldSuite(inBackupWorld);
