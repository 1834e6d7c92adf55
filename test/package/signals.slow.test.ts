/** What a signal to npm does to each npm script. The scripts and the bootstrap are the real ones, and the programs are stubs. */
import { spawn } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { needs } from '../support/needs.ts';
import { endsOf, heavy, isSoak } from '../support/seeds.ts';
import { untilTrue } from '../support/waiting.ts';

const root = join(import.meta.dirname, '../../');
const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
const scripts: Readonly<Record<string, string>> = manifest.scripts;
const plainFormOf = (script: string): string => script.slice(script.indexOf('node scripts/bootstrap.mjs'));

const programs = Object.entries(scripts).filter(([, script]) => /bootstrap\.mjs (?!build$)/.test(script));
const prefixed = programs.filter(([, script]) => script !== plainFormOf(script));
const plain = programs.filter(([, script]) => script === plainFormOf(script));

/** This program never returns to the event loop, like the model checker. */
const busy = `
  console.log('ready');
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);`;
/** This program stops gracefully, which takes until the test creates the file `stopped`. */
const server = `
  import { existsSync } from 'node:fs';
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => console.log('stopping'));
  setInterval(() => existsSync('stopped') && process.exit(0), 10);
  console.log('ready');`;

/** npm and everything that it starts, in a process group of their own, as in a terminal. */
class Run {
  readonly folder = mkdtempSync(join(tmpdir(), 'signals-'));
  readonly npm;
  /** The output closes when the last process that holds it has exited. */
  isOver = false;
  #output = '';

  constructor(shell: string, script: string, program: string) {
    for (const name of ['scripts/bootstrap.mjs', 'scripts/nodeVersion.mjs'])
      cpSync(join(root, name), join(this.folder, name));
    writeFileSync(join(this.folder, 'scripts/prepare.mjs'), 'export const root = process.cwd(), prepare = () => {};');
    const bootstrap = readFileSync(join(root, 'scripts/bootstrap.mjs'), 'utf8');
    for (const [, path = ''] of bootstrap.matchAll(/: \['([\w/]+\.ts)',/g)) {
      mkdirSync(dirname(join(this.folder, path)), { recursive: true });
      writeFileSync(join(this.folder, path), program);
    }
    writeFileSync(join(this.folder, 'package.json'), JSON.stringify({ ...manifest, scripts: { tested: script } }));
    const args = ['run', 'tested', '--silent', '--update-notifier=false', `--script-shell=${shell}`];
    this.npm = spawn('npm', args, { cwd: this.folder, detached: true, stdio: ['ignore', 'pipe', 'inherit'] });
    this.npm.stdout.on('data', (chunk) => {
      this.#output += chunk;
    });
    this.npm.on('close', () => {
      this.isOver = true;
    });
  }

  get hasNpmExited(): boolean {
    return this.npm.exitCode !== null || this.npm.signalCode !== null;
  }
  async says(word: string): Promise<void> {
    await untilTrue(`the word "${word}"`, () => this.#output.includes(word));
  }
  signalAll(signal: NodeJS.Signals): void {
    if (this.npm.pid !== undefined) process.kill(-this.npm.pid, signal);
  }
  async ends(): Promise<void> {
    writeFileSync(join(this.folder, 'stopped'), '');
    await untilTrue('the end of all processes', () => this.isOver);
  }
}

async function withRun(shell: string, script: string, program: string, use: (run: Run) => Promise<void>) {
  const run = new Run(shell, script, program);
  try {
    await run.says('ready');
    await use(run);
  } finally {
    if (!run.isOver) run.signalAll('SIGKILL');
    rmSync(run.folder, { recursive: true });
  }
}

const terminate = (run: Run): void => void run.npm.kill('SIGTERM');
const pressCtrlC = (run: Run): void => run.signalAll('SIGINT');
const interrupt = (run: Run): void => void run.npm.kill('SIGINT');

const Signals = suite('signals to npm');
const WithDash = needs('dash') ? Signals : Signals.skip;

Signals('only the servers have the prefix', () => {
  assert.equal(
    prefixed.map(([name]) => name),
    ['start', 'node', 'wan'],
  );
});

WithDash('SIGTERM leaves no process of any plain script, even if it is busy', async () => {
  for (const [, script] of endsOf(plain))
    await withRun('dash', script, busy, (run) => {
      terminate(run);
      return run.ends();
    });
});

for (const shell of isSoak ? ['dash', 'bash'] : ['dash']) {
  WithDash(`SIGTERM and Ctrl-C let a plain script clean up under ${shell}`, async () => {
    for (const signal of [terminate, pressCtrlC])
      await withRun(shell, scripts.test ?? '', server, async (run) => {
        signal(run);
        await run.says('stopping');
        await run.ends();
      });
  });

  WithDash(`npm waits for a server to stop under ${shell}, and exits with 0`, async () => {
    for (const signal of [terminate, pressCtrlC, interrupt])
      await withRun(shell, scripts.start ?? '', server, async (run) => {
        signal(run);
        await run.says('stopping');
        assert.not.ok(run.hasNpmExited);
        await run.ends();
        assert.is(run.npm.exitCode, 0);
      });
  });
}

for (const [name, script] of prefixed)
  heavy(WithDash)(`without the prefix, npm would fail under dash before "${name}" has stopped`, () =>
    withRun('dash', plainFormOf(script), server, async (run) => {
      terminate(run);
      await run.says('stopping');
      await untilTrue('the end of npm', () => run.hasNpmExited);
      assert.equal([run.npm.signalCode, run.isOver], ['SIGTERM', false]);
      await run.ends();
    }),
  );

Signals.run();
