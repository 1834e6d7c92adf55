/** Runs the real gcloud, if installed, against fake Google APIs on loopback (fakeGoogle.ts). Debian does not package it. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as assert from 'uvu/assert';
import { writeFiles } from '../../scripts/cloud/deploy.ts';
import { planOf, removals } from '../../scripts/cloud/plan.ts';
import { Runner } from '../../scripts/cloud/run.ts';
import { quoted, type Step } from '../../scripts/cloud/step.ts';
import { realWorld, type World } from '../../scripts/cloud/world.ts';
import { FakeGoogle } from '../support/fakeGoogle.ts';
import { allowed } from '../support/needs.ts';
import { digest, optionsOf } from './cloudWorld.ts';
import { WarmGcloud } from './warmGcloud.ts';

export const hasGcloud = (): boolean =>
  allowed(
    spawnSync('sh', ['-c', 'command -v gcloud'], { stdio: 'ignore' }).status === 0
      ? undefined
      : 'gcloud is not on this machine',
  );

/** Lints commands with a temporary gcloud configuration, so that no real login is used. */
export async function lint(commands: readonly (readonly string[])[]): Promise<readonly string[]> {
  const folder = mkdtempSync(join(tmpdir(), 'gcloud-'));
  const gcloud = new WarmGcloud({ CLOUDSDK_CONFIG: folder });
  try {
    const file = join(folder, 'commands.json');
    writeFileSync(file, JSON.stringify(commands.map((argv) => ({ command_string: argv.map(quoted).join(' ') }))));
    const { stdout } = await gcloud.run(['meta', 'lint-gcloud-commands', `--commands-file=${file}`]);
    const judged = JSON.parse(stdout) as { success: boolean; command_string: string; error_message: string }[];
    assert.is(judged.length, commands.length);
    return judged.filter(({ success }) => !success).map((one) => `${one.command_string}: ${one.error_message}`);
  } finally {
    await gcloud.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Runs `use` in the real environment, except that Google is faked. `said` collects what the world is told to print. */
export async function withFakeGoogle<T>(use: (world: World, google: FakeGoogle, said: string[]) => Promise<T>) {
  const google = new FakeGoogle();
  await google.start();
  const gcloud = new WarmGcloud(google.env);
  const said: string[] = [];
  const world: World = {
    ...realWorld,
    say: (line) => void said.push(line),
    run: ([program, ...args], input) => {
      assert.is(program, 'gcloud');
      return gcloud.run(args, input);
    },
    sleep: () => Promise.reject(new Error('nothing is waited for here')),
  };
  try {
    return await use(world, google, said);
  } finally {
    await gcloud.stop();
    google.stop();
  }
}

/** Runs the steps that `isMeant` selects for a one-node deploy, runs them again to check idempotence, then removes them. */
export const thereAndBack = (
  given: readonly string[],
  isMeant: (step: Step) => boolean,
  seeds: readonly string[] = [],
) =>
  withFakeGoogle(async (world, google, said) => {
    for (const path of seeds) google.things.set(path, {});
    const options = optionsOf('deploy', '--zones', 'us-central1-a', ...given);
    const plan = planOf(options, digest);
    writeFiles(world, plan);
    const steps = [...plan.ground, ...plan.steps].filter(isMeant);
    const runner = new Runner(world, () => Promise.resolve('x'.repeat(32)));
    await runner.make(steps);
    const made = [...google.changes];
    assert.ok(made.length >= steps.length, 'all were made');
    await runner.make(steps);
    assert.equal(google.changes.slice(made.length), [], `a second deploy changes nothing:\n${said.join('\n')}`);
    const there = [...google.things.keys()];
    await runner.remove(removals(options).filter(isMeant));
    return { there, left: [...google.things.keys()].filter((path) => !seeds.includes(path)), google };
  });
