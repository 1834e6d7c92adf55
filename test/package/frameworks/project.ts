/** A user's project in a temporary folder: its files, its commands and its server. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import * as assert from 'uvu/assert';
import { freePort } from '../../../tools/harness/ports.ts';
import { captureOutput, type ScriptProcess } from '../../support/clusterScript.ts';
import { untilTrue } from '../../support/waiting.ts';

const env = {
  ...process.env,
  FORCE_COLOR: undefined,
  NO_COLOR: '1',
  NEXT_TELEMETRY_DISABLED: '1',
  npm_config_ignore_scripts: 'true',
};

export interface Server extends ScriptProcess {
  readonly origin: string;
  /** Sends a POST with a JSON body, and resolves with the JSON of a successful response. */
  post(path: string, body?: unknown): Promise<Record<string, unknown>>;
}

export interface ServerOptions {
  /** The arguments for Node. The server gets its port in the variable PORT. */
  readonly args: readonly string[];
  readonly env?: NodeJS.ProcessEnv;
}

export class Project {
  readonly folder: string;

  constructor(folder: string) {
    this.folder = folder;
    mkdirSync(folder, { recursive: true });
  }

  write(files: Readonly<Record<string, string>>): void {
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(this.folder, path)), { recursive: true });
      writeFileSync(join(this.folder, path), text);
    }
  }

  /** Replaces text in a file, and fails if the file does not contain it. */
  edit(path: string, before: string, after: string): void {
    const text = readFileSync(join(this.folder, path), 'utf8');
    assert.ok(text.includes(before), `${path} does not contain ${before}`);
    this.write({ [path]: text.replace(before, after) });
  }

  /** Runs a command, and resolves with all its output. Fails unless it exits with 0. */
  async run(command: string, ...args: readonly string[]): Promise<string> {
    const options = { cwd: this.folder, env, timeout: 600_000, killSignal: 'SIGKILL' } as const;
    const { stdout, stderr } = await promisify(execFile)(command, args, options).catch((error) => {
      throw new Error(`${error.message}${error.stdout}`);
    });
    return stdout + stderr;
  }

  /** Runs a server while `use` does. Afterwards it kills what is left of the server, including its child processes. */
  async serving<T>(options: ServerOptions, use: (server: Server) => Promise<T>): Promise<T> {
    const port = await freePort();
    const serverEnv = { ...env, ...options.env, PORT: `${port}` };
    const child = spawn(process.execPath, options.args, { cwd: this.folder, env: serverEnv, detached: true });
    const output = captureOutput(child);
    const origin = `http://127.0.0.1:${port}`;
    const post: Server['post'] = async (path, body = {}) => {
      const response = await fetch(origin + path, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify(body),
        signal: AbortSignal.timeout(120_000),
      });
      const text = await response.text();
      assert.ok(response.ok, `${path} answered ${response.status}: ${text}`);
      return JSON.parse(text);
    };
    try {
      await untilTrue('the server', () => child.exitCode !== null || isListening(port), 120_000);
      return await use({ ...output, origin, post });
    } catch (error) {
      throw new Error(`${(error as Error).stack}\nThe server printed:\n${output.text()}`);
    } finally {
      if (child.pid !== undefined) killGroup(child.pid);
      await output.ends();
    }
  }
}

/** A server's output does not tell, because Nest says that it has started before it listens. */
function isListening(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1');
  return once(socket, 'connect')
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy());
}

function killGroup(leader: number): void {
  try {
    process.kill(-leader, 'SIGKILL');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}
