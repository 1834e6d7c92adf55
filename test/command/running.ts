/** Runs commands as child processes. They can reach only the cluster that the test gives them. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { untilTrue } from '../support/waiting.ts';

const verb = fileURLToPath(new URL('./verb.js', import.meta.url));

export interface Ran {
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

export class Running {
  readonly child: ChildProcessWithoutNullStreams;
  out = '';
  err = '';
  readonly ended: Promise<Ran>;

  constructor(urls: readonly string[], words: readonly string[], env: NodeJS.ProcessEnv = {}) {
    if (urls.length === 0) throw new Error('no test talks to a cluster that it did not start');
    const { API_TOKEN: _, API_TOKEN_FILE: __, NODE_EXTRA_CA_CERTS: ___, ...rest } = process.env;
    this.child = spawn(process.execPath, [verb, ...words], {
      env: { ...rest, DISTRIBUTED_LOG_URLS: urls.join(), ...env },
      stdio: 'pipe',
    });
    this.child.stdin.on('error', () => {}); // It may exit before it has read all its input.
    this.child.stdout.setEncoding('utf8').on('data', (text: string) => (this.out += text));
    this.child.stderr.setEncoding('utf8').on('data', (text: string) => (this.err += text));
    this.ended = once(this.child, 'close').then(([code]) => ({ code, out: this.out, err: this.err }));
  }

  says(pattern: RegExp): Promise<void> {
    return untilTrue(`${pattern}`, () => pattern.test(this.out + this.err));
  }
}

/** Runs a command to completion, with `input` as its standard input. */
export function run(
  urls: readonly string[],
  words: readonly string[],
  { input = '', env = {} }: { readonly input?: string | Buffer; readonly env?: NodeJS.ProcessEnv } = {},
): Promise<Ran> {
  const running = new Running(urls, words, env);
  running.child.stdin.end(input);
  return running.ended;
}
