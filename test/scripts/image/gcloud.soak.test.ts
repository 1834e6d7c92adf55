/** The real gcloud checks the commands of `npm run image`. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Command } from '../../../scripts/cloud/step.ts';
import { pushSteps } from '../../../scripts/image/plan.ts';
import { pathOf } from '../../../scripts/image/step.ts';
import { allowed } from '../../support/needs.ts';

const Gcloud = suite('the gcloud commands');
const reason = pathOf('gcloud') === undefined ? 'gcloud is not there to judge its commands' : undefined;
const judged = allowed(reason) ? Gcloud : Gcloud.skip;

judged('are valid', () => {
  const folder = mkdtempSync(join(tmpdir(), 'dlog-gcloud-'));
  const steps = pushSteps('gcr.io/demo-project/distributed-log', 'latest', { engine: 'podman' });
  const commands = steps
    .flatMap(({ make, look }): Command[] => [...(look ? [look] : []), ...make])
    .flatMap(({ argv, from }) => [argv, from ?? []])
    .filter(([program]) => program === 'gcloud')
    .map((argv) => ({ command_string: argv.join(' ') }));
  assert.is(commands.length, 4);
  const judge = (list: readonly { command_string: string }[]): { success: boolean; error_message: string | null }[] => {
    const file = join(folder, 'commands.json');
    writeFileSync(file, JSON.stringify(list));
    const { stdout } = spawnSync('gcloud', ['meta', 'lint-gcloud-commands', `--commands-file=${file}`], {
      encoding: 'utf8',
      env: { ...process.env, CLOUDSDK_CONFIG: folder },
    });
    return JSON.parse(stdout) as { success: boolean; error_message: string | null }[];
  };
  try {
    const wrong = { command_string: 'gcloud artifacts repositories create gcr.io --what=docker' };
    const verdicts = judge([...commands, wrong]);
    assert.equal(
      verdicts.map(({ success }) => success),
      [true, true, true, true, false],
      JSON.stringify(verdicts),
    );
  } finally {
    rmSync(folder, { recursive: true });
  }
});

Gcloud.run();
