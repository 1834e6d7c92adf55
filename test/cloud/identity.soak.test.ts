/** Against a fake API, the real gcloud creates and finds the identity, roles and secrets, then removes all but the secrets. */
import { rejects } from 'node:assert/strict';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { requireRestrictions, requireStoredToken } from '../../scripts/cloud/access.ts';
import { tokenSteps } from '../../scripts/cloud/planProject.ts';
import { Runner } from '../../scripts/cloud/run.ts';
import { FakeGoogle } from '../support/fakeGoogle.ts';
import { optionsOf, project } from './cloudWorld.ts';
import { hasGcloud, thereAndBack, worldOf } from './realGcloud.ts';

const Identity = suite('identity by gcloud');

(hasGcloud() ? Identity : Identity.skip)('is created once, and removed except for the secrets', async () => {
  const isMeant = ({ title }: { title: string }): boolean =>
    /^(?:APIs|image repository|service account|nodes may|secret)/.test(title);
  const { left, google } = await thereAndBack(['--api-token', '--plain-http'], isMeant);
  assert.equal(left, [
    'projects/demo-project/locations/us/repositories/gcr.io',
    'projects/demo-project/secrets/distributed-log-cluster-secret',
    'projects/demo-project/secrets/distributed-log-api-token',
  ]);
  const [secret] = [...google.things].filter(([path]) => path.endsWith('cluster-secret')).map(([, thing]) => thing);
  assert.is(Buffer.from((secret!.payload as { data: string }).data, 'base64').toString(), 'x'.repeat(32));
});
(hasGcloud() ? Identity : Identity.skip)(
  'has a token that a later deploy can neither omit nor contradict',
  async () => {
    const google = new FakeGoogle();
    await google.start();
    try {
      const stored = 'x'.repeat(32);
      const withFile = (token: string) => ({ ...worldOf(google), read: () => token });
      const world = withFile(stored);
      const options = optionsOf('deploy', '--api-token-file', '/token', '--plain-http');
      await requireStoredToken(world, options);
      await new Runner(world, () => Promise.resolve(stored)).make(tokenSteps(project, null).slice(0, 1));
      await requireStoredToken(world, options);
      await rejects(requireStoredToken(withFile('y'.repeat(32)), options), /is not the one that this cluster has/);
      await rejects(requireRestrictions(world, optionsOf('deploy', '--open'), []), /--no-api-token$/);
    } finally {
      google.stop();
    }
  },
);
Identity.run();
