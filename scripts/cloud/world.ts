/** What the cloud commands need from outside, as ports: other programs, the terminal, files, time. The real ones are here. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline/promises';
import { Writable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { $ } from 'zx';
import { textIn } from '../node/textFile.ts';

/** Where the built file is: dist/scripts/cloud. */
const root = fileURLToPath(new URL('../../../', import.meta.url));

export interface Outcome {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export interface World {
  /** Runs to its end; never rejects. A program that is not there ends with 127. */
  run(argv: readonly string[], stdin?: string): Promise<Outcome>;
  /** The same with the terminal of the person. */
  attach(argv: readonly string[]): Promise<number>;
  /** The person sees its progress (standard error); its answer comes back. */
  follow(argv: readonly string[]): Promise<Outcome>;
  /** The status of an answer from the internet; 0 where nobody answers. */
  visit(url: string): Promise<number>;
  say(line: string): void;
  /** Undefined where nobody can be asked. `hidden`: what is typed is not shown. */
  ask(question: string, hidden?: boolean): Promise<string | undefined>;
  write(path: string, content: string): void;
  read(path: string): string;
  sleep(ms: number): Promise<void>;
  now(): number;
}

/** The standard error of a program that zx could not even start holds its words. */
export const realWorld: World = {
  run: async (argv, stdin) => {
    const shell = $({ cwd: root, nothrow: true, quiet: true, input: stdin ?? '' });
    const { exitCode, stdout, stderr } = await shell`${[...argv]}`;
    return { code: exitCode ?? 1, stdout, stderr };
  },
  attach: async (argv) => {
    const { exitCode } = await $({ cwd: root, nothrow: true, quiet: true, stdio: 'inherit' })`${[...argv]}`;
    return exitCode ?? 1;
  },
  follow: async (argv) => {
    const shell = $({ cwd: root, nothrow: true, quiet: true, stdio: ['inherit', 'pipe', 'inherit'] });
    const { exitCode, stdout } = await shell`${[...argv]}`;
    return { code: exitCode ?? 1, stdout, stderr: '' };
  },
  visit: async (url) => {
    try {
      const { status, body } = await fetch(url, { redirect: 'manual', signal: AbortSignal.timeout(10_000) });
      await body?.cancel();
      return status;
    } catch {
      return 0;
    }
  },
  say: (line) => {
    process.stdout.write(`${line}\n`);
  },
  ask: async (question, hidden = false) => {
    if (!process.stdin.isTTY || !process.stdout.isTTY) return undefined;
    // The line editor turns the terminal's echo off and echoes to its own output, so a hidden answer gets one that drops all.
    const output = hidden ? new Writable({ write: (_chunk, _encoding, done) => done() }) : process.stdout;
    const terminal = createInterface({ input: process.stdin, output, terminal: true });
    if (hidden) process.stdout.write(`${question} `);
    try {
      return (await terminal.question(`${question} `)).trim();
    } finally {
      terminal.close();
      if (hidden) process.stdout.write('\n');
    }
  },
  write: (path, content) => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), content);
  },
  read: textIn,
  sleep: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
  now: () => Date.now(),
};

/** An end that is no bug: its message is all that a person needs. */
export class Stop extends Error {}

/** The value in gcloud's JSON; what has none is null. */
export function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}
