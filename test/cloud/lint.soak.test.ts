/** Checks every command of the plan with the real gcloud's linter. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { placesOf, zonesByDefault } from '../../scripts/cloud/layout.ts';
import { loopbackCommand, sshCommand, tunnelCommand } from '../../scripts/cloud/reach.ts';
import { commandsOf, digest, everything, exitOf, project, stepsOf } from './cloudWorld.ts';
import { FakeCloudCluster } from './playedCluster.ts';
import { hasGcloud, lint } from './realGcloud.ts';

const Lint = suite('gcloud');
const when = hasGcloud() ? Lint : Lint.skip;

when('accepts every command that may be run', async () => {
  const place = placesOf(zonesByDefault)[0]!;
  const reach = [
    sshCommand(project, place),
    sshCommand(project, place, 'docker ps'),
    tunnelCommand(project, place, 8001),
    loopbackCommand(project, place, 8001),
  ];
  // One node is enough, because all nodes have similar commands.
  const steps = stepsOf('--zones', 'us-central1-a', ...everything);
  const unarchivedDisk = stepsOf('--open').find(({ title }) => title.startsWith('data disk'))!;
  const planned = [...steps, unarchivedDisk].flatMap(commandsOf);
  // Add the commands that run outside the plan.
  const { world } = new FakeCloudCluster();
  for (const given of [['update', '--image', 'v1'], ['update', '--image', digest], ['status'], ['logs']])
    await exitOf(world, ...given);
  const asked = world.commands.filter(([program]) => program === 'gcloud');
  const all = [...planned.map(({ argv }) => argv), ...reach, ...asked];
  const once = [...new Map(all.map((argv) => [argv.join(' '), argv])).values()];
  assert.ok(once.length > 80, `${once.length}`);
  assert.equal(lint(once), []);
});
when('rejects an invalid command', () => {
  const [fault, ...more] = lint([
    ['gcloud', 'compute', 'networks', 'create', 'n', '--subnet-mod=custom'],
    ['gcloud', 'version'],
  ]);
  assert.match(fault ?? '', 'subnet-mod');
  assert.is(more.length, 0);
});
Lint.run();
