/** A site whose producers and workers are Python processes. Their handlers ask the test's handler what to do: see relay.py. */
import { createInterface } from 'node:readline';
import { type JobHandler, RetryLater } from '../../../../client/node.ts';
import { LocalNode } from '../../../command/localNode.ts';
import { type PythonProgram, runPython } from '../../../support/python.ts';
import { Site, type WorkOptions } from './site.ts';

export type Handlers = 'plain' | 'coroutines';
type Handler = JobHandler<unknown, unknown>;

/** Runs the handler for a job that Python has described, and returns what Python must do for it. */
async function replyTo(line: string, handle: Handler): Promise<object> {
  const job = JSON.parse(line);
  const progress: unknown[] = [];
  const reply = { id: job.id, progress };
  try {
    return { ...reply, result: await handle({ ...job, progress: (value: unknown) => progress.push(value) }) };
  } catch (error) {
    return error instanceof RetryLater ? { ...reply, after_ms: error.afterMs } : { ...reply, error: `${error}` };
  }
}

export class PythonSite extends Site {
  readonly #handlers: Handlers;

  private constructor(node: LocalNode, handlers: Handlers) {
    super(node);
    this.#handlers = handlers;
  }
  static async openWith(handlers: Handlers): Promise<PythonSite> {
    return new PythonSite(await LocalNode.start(), handlers);
  }

  /** Each job is the JSON of its value and options. */
  async add(name: string, call: 'add' | 'add_all', jobs: readonly string[]): Promise<void> {
    await this.#run(name, call, `[${jobs}]`);
  }

  override work(name: string, handle: Handler, { keepFinished }: WorkOptions = {}): void {
    const { stdin, stdout } = this.#startWorker(name, this.#handlers, { keep_finished: keepFinished }).child;
    if (!stdin || !stdout) throw new Error('Python has no pipes');
    createInterface(stdout).on('line', async (line) => stdin.write(`${JSON.stringify(await replyTo(line, handle))}\n`));
  }
  override async echo(name: string): Promise<void> {
    this.#startWorker(name, 'echo', {});
    await this.untilIdle(name);
  }

  override async close(): Promise<void> {
    await this.stopWorkers().finally(() => super.close());
  }

  #startWorker(name: string, role: string, settings: object): PythonProgram {
    const program = this.#run(name, role, JSON.stringify(settings));
    program.catch(() => {}); // `stop` reports it.
    const stop = async (): Promise<void> => {
      program.child.kill('SIGTERM');
      await program;
    };
    this.workers.push({ stop });
    return program;
  }
  #run(...words: string[]): PythonProgram {
    const program = 'test/client/queues/guarantees/relay.py';
    return runPython([program, ...words], { DISTRIBUTED_LOG_URLS: `${this.user.urls}` });
  }
}
