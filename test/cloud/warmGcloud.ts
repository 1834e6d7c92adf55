/**
 * The real gcloud without its startup time, which is several times as long as a command's work. One Python process keeps gcloud's
 * libraries loaded, and forks for each command (warmGcloud.py). So commands still share nothing but their configuration folder.
 */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import type { Outcome } from '../../scripts/cloud/world.ts';

export class WarmGcloud {
  readonly #python: ChildProcessByStdio<Writable, Readable, null>;
  readonly #answers: AsyncIterator<string>;
  readonly #ended: Promise<unknown>;

  constructor(env: NodeJS.ProcessEnv) {
    // gcloud's launcher finds a suitable Python, and puts these arguments before the path of gcloud's own script. It splits them
    // at spaces, so the path is relative.
    const launcher = { CLOUDSDK_PYTHON_ARGS: 'test/cloud/warmGcloud.py', CLOUDSDK_PYTHON_SITEPACKAGES: '1' };
    this.#python = spawn('gcloud', {
      cwd: fileURLToPath(new URL('../../../', import.meta.url)),
      env: { ...process.env, ...env, ...launcher },
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    this.#answers = createInterface(this.#python.stdout)[Symbol.asyncIterator]();
    this.#ended = once(this.#python, 'close');
  }

  /** Commands run one at a time, in the order of the calls. */
  async run(args: readonly string[], input = ''): Promise<Outcome> {
    this.#python.stdin.write(`${JSON.stringify({ args, input })}\n`);
    const { done, value } = await this.#answers.next();
    if (done) throw new Error(`Python ended while it ran gcloud ${args.join(' ')}`);
    return JSON.parse(value) as Outcome;
  }

  async stop(): Promise<void> {
    this.#python.stdin.end();
    await this.#ended;
  }
}
