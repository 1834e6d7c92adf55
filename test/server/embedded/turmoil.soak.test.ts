/** Real processes share a folder while they start, stop, hang and are killed at random, whichever has the node. SEED repeats the choices. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readlinkSync } from 'node:fs';
import * as assert from 'uvu/assert';
import { SeededRandom } from '../../support/seededRandom.ts';
import { pause, untilTrue } from '../../support/waiting.ts';
import { checkJobs, sharerScript } from './sharedJobs.ts';
import { embeddedSuite } from './world.ts';

const test = embeddedSuite('processes that share a folder in turmoil');
const seed = Number(process.env.SEED ?? Date.now() % 1_000_000);
const rounds = Number(process.env.ROUNDS ?? 150);
const population = 3;

class Sharer {
  readonly child: ChildProcess;
  readonly ended: Promise<unknown>;
  readonly #dir: string;
  output = '';
  errors = '';
  isLeaving = false;

  constructor(dir: string, name: string) {
    this.#dir = dir;
    this.child = spawn(process.execPath, [sharerScript], { env: { ...process.env, FOLDER: dir, SHARER: name } });
    this.child.stdout?.on('data', (text) => (this.output += text));
    this.child.stderr?.on('data', (text) => (this.errors += text));
    this.ended = once(this.child, 'close');
  }

  /** Only a node keeps a segment open. This asks the kernel, and not the code under test. */
  get hasNode(): boolean {
    const folder = `/proc/${this.child.pid}/fd`;
    const orNothing = <T>(look: () => T): T | undefined => {
      try {
        return look();
      } catch {
        return undefined; // The process or the descriptor has just gone.
      }
    };
    const targets = orNothing(() => readdirSync(folder))?.map((fd) => orNothing(() => readlinkSync(`${folder}/${fd}`)));
    return targets?.some((target) => target?.startsWith(`${this.#dir}/segment-`)) ?? false;
  }

  leave(signal: NodeJS.Signals): void {
    this.isLeaving = true;
    this.child.kill(signal);
  }
}

const faults: Readonly<Record<string, (victim: Sharer, ms: number) => unknown>> = {
  kill: (victim) => victim.leave('SIGKILL'),
  close: (victim) => victim.leave('SIGTERM'),
  interrupt: (victim) => victim.leave('SIGINT'),
  block: (victim) => victim.output !== '' && victim.child.kill('SIGUSR2'),
  async freeze(victim, ms) {
    victim.child.kill('SIGSTOP');
    await pause(ms);
    victim.child.kill('SIGCONT');
  },
  async freezeAndKill(victim, ms) {
    victim.child.kill('SIGSTOP');
    await pause(ms);
    victim.leave('SIGKILL');
  },
};

if (process.platform === 'linux')
  test(`there is one node at a time, and each job has one result (SEED=${seed})`, async ({ open, dir }) => {
    const dice = new SeededRandom(seed);
    const random = (): number => dice.next();
    const pick = <T>(choices: readonly T[]): T => choices[Math.floor(random() * choices.length)] as T;
    const all: Sharer[] = [];
    const living = (): Sharer[] => all.filter(({ isLeaving }) => !isLeaving);
    const addedCount = (): number => all.reduce((sum, { output }) => sum + output.length, 0);
    const owners = new Set<Sharer>();
    let mostNodes = 0;
    const watching = setInterval(() => {
      // The second look leaves out a process that has lost the node while we looked at the others.
      const hosts = all.filter(
        (each) => each.child.exitCode === null && each.child.signalCode === null && each.hasNode,
      );
      mostNodes = Math.max(mostNodes, hosts.filter((each) => each.hasNode).length);
      for (const host of hosts) owners.add(host);
    }, 20);

    try {
      for (let round = 0; round < rounds; round++) {
        while (living().length < population) all.push(new Sharer(dir, `p${all.length}`));
        // Some faults strike during the takeover that the last one has caused.
        const before = addedCount();
        if (round === 0 || random() < 0.7)
          await untilTrue('the calls to go on', () => addedCount() > before + 200, 120_000);
        await pause(random() * 500);
        const owner = living().find(({ hasNode }) => hasNode);
        const victim = owner && (round === 0 || random() < 0.6) ? owner : pick(living());
        await faults[round === 0 ? 'kill' : pick(Object.keys(faults))]?.(victim, random() * 3_000);
      }
      const before = addedCount();
      await untilTrue('the calls to go on', () => addedCount() > before + 200, 120_000);
    } finally {
      const failed = living().filter(({ child }) => child.exitCode !== null);
      for (const sharer of living()) sharer.leave('SIGKILL');
      await Promise.all(all.map(({ ended }) => ended));
      clearInterval(watching);
      assert.equal(
        failed.map(({ errors }) => errors),
        [],
      );
    }
    assert.equal(
      all.filter(({ child }) => child.exitCode).map(({ errors }) => errors),
      [],
    );
    assert.equal([mostNodes, owners.size > 1], [1, true]);

    const jobs = await checkJobs(
      await open({ shared: true, notice: () => {} }),
      all.map(({ output }) => output).join('\n'),
    );
    process.stdout.write(`${all.length} processes, ${owners.size} owners, ${jobs} jobs\n`);
  });

test.run();
