/** Runs commands, as functions or as processes. They can reach only the cluster that the test gives them. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { PassThrough, Writable } from 'node:stream';
import { runCommand } from '../../command/main.ts';
import { installedCommand } from '../../tools/harness/command.ts';
import { until } from '../support/waiting.ts';

export interface Ran {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}
interface Options {
  readonly input?: string | Buffer;
  readonly env?: NodeJS.ProcessEnv;
  /** Standard input is a terminal. */
  readonly isTTY?: boolean;
  /** Runs in place of the current command. */
  readonly main?: typeof runCommand;
}

function envFor(urls: readonly string[], env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  if (urls.length === 0) throw new Error('no test talks to a cluster that it did not start');
  return { DISTRIBUTED_LOG_URLS: urls.join(), ...env };
}

class Printing {
  out = '';
  err = '';

  async says(pattern: RegExp): Promise<void> {
    await until(`${pattern}`, () => pattern.test(this.out + this.err) || undefined, undefined, 2);
  }
}

/** A command that runs in this process. */
export class Call extends Printing {
  readonly stdin = new PassThrough();
  readonly ctrlC = new AbortController();
  readonly ended: Promise<Ran>;
  /** Standard output has taken a write when this resolves, and has failed if it rejects. */
  takeOutput: (text: string) => Promise<unknown> | undefined = () => undefined;

  constructor(
    urls: readonly string[],
    words: readonly string[],
    { env = {}, isTTY = false, main = runCommand }: Options = {},
  ) {
    super();
    const stdout = new Writable({
      write: (chunk, _, done) => {
        this.out += chunk;
        const taken = this.takeOutput(`${chunk}`);
        if (taken) taken.then(() => done(), done);
        else done();
      },
    });
    const stderr = new Writable({
      write: (chunk, _, done) => {
        this.err += chunk;
        done();
      },
    });
    const stdin = Object.assign(this.stdin, { isTTY });
    const io = { env: envFor(urls, env), stdin, stdout, stderr, catchInterrupt: () => this.ctrlC.signal };
    this.ended = main(words, io).then((code) => ({ code, out: this.out, err: this.err }));
  }
}

/** Runs a command in this process to completion, with `input` as its standard input. */
export function run(urls: readonly string[], words: readonly string[], options: Options = {}): Promise<Ran> {
  const call = new Call(urls, words, options);
  call.stdin.end(options.input ?? '');
  return call.ended;
}

export const installedRestoreExample = (): string => join(installedCommand(), '../../docs/restore.mjs');

/** A command that runs as a process, for tests of signals, pipes and Node's own variables, such as NODE_EXTRA_CA_CERTS. */
export class Running extends Printing {
  readonly child: ChildProcessWithoutNullStreams;
  readonly ended: Promise<Ran>;

  constructor(urls: readonly string[], words: readonly string[], env: NodeJS.ProcessEnv = {}) {
    super();
    const { API_TOKEN: _, API_TOKEN_FILE: __, NODE_EXTRA_CA_CERTS: ___, ...rest } = process.env;
    this.child = spawn(process.execPath, [installedCommand(), ...words], { env: { ...rest, ...envFor(urls, env) } });
    this.child.stdin.on('error', () => {}); // It may exit before it has read all its input.
    this.child.stdout.setEncoding('utf8').on('data', (text: string) => (this.out += text));
    this.child.stderr.setEncoding('utf8').on('data', (text: string) => (this.err += text));
    this.ended = once(this.child, 'close').then(([code]) => ({ code, out: this.out, err: this.err }));
  }
}

/** Like `run`, as a process. */
export function runProcess(urls: readonly string[], words: readonly string[], options: Options = {}): Promise<Ran> {
  const running = new Running(urls, words, options.env);
  running.child.stdin.end(options.input ?? '');
  return running.ended;
}
