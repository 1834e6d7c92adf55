/** The ports that the cloud commands use (other programs, the terminal, files and time), and their real implementations. */
import type { StdioOptions } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline/promises';
import { Writable } from 'node:stream';
import { $ } from 'zx';
import { readTextFile } from '../../server/textFile.ts';
import type { Command } from './step.ts';

const root = join(import.meta.dirname, '../../');

export interface Outcome {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export interface World {
  /** Runs a program to completion and never rejects. A missing program gives exit code 127. */
  run(argv: readonly string[], stdin?: string, options?: Pick<Command, 'env' | 'streams'>): Promise<Outcome>;
  /** Like `run`, but attached to the user's terminal. */
  attach(argv: readonly string[]): Promise<number>;
  /** Like `run`, but shows the program's progress (stderr) to the user and captures only stdout. */
  follow(argv: readonly string[]): Promise<Outcome>;
  /** Returns the HTTP status of a GET request, or 0 if there is no response. */
  visit(url: string): Promise<number>;
  say(line: string): void;
  /** Prompts the user, or returns undefined without a terminal. With `hidden`, the input is not echoed. */
  ask(question: string, hidden?: boolean): Promise<string | undefined>;
  write(path: string, content: string): void;
  read(path: string): string;
  sleep(ms: number): Promise<void>;
  now(): number;
}

/** If zx cannot even start a program, the reason is in `stderr`. */
export const realWorld: World = {
  run: async (argv, input = '', { env, streams } = {}) => {
    // A streaming program gets our stderr itself, so that it can tell whether that is a terminal.
    const output = streams ? 2 : 'pipe';
    const stdio: StdioOptions = [input ? 'pipe' : 'ignore', output, output];
    const shell = $({ cwd: root, nothrow: true, quiet: true, env: { ...process.env, ...env }, input, stdio });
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
  read: readTextFile,
  sleep: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
  now: () => Date.now(),
};

/** An expected failure rather than a bug. The user only needs its message. */
export class Stop extends Error {}

/** Parses gcloud's JSON output. Returns null if it is not JSON. */
export function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}
