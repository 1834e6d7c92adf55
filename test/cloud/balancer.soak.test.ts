/** The real gcloud creates, finds and removes a load balancer with an allowlist and HTTPS, against a fake API on loopback. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { writeFiles } from '../../scripts/cloud/deploy.ts';
import { planOf } from '../../scripts/cloud/plan.ts';
import { Runner } from '../../scripts/cloud/run.ts';
import { realWorld } from '../../scripts/cloud/world.ts';
import { FakeGoogle } from '../support/fakeGoogle.ts';
import { digest, optionsOf } from './cloudWorld.ts';
import { hasGcloud, thereAndBack, worldOf } from './realGcloud.ts';

const Balancer = suite('load balancer by gcloud');

(hasGcloud() ? Balancer : Balancer.skip)('is created once, and removed', async () => {
  const isMeant = ({ title }: { title: string }): boolean =>
    /internet|health check|group|policy|backend|^allow (?:any|only)|URL map|certificate|proxy|redirect|^port \d/.test(
      title,
    ) && !title.startsWith('firewall');
  const given = ['--allow-cidr', '203.0.113.0/24', '--domain', 'log.example.org'];
  const vm = 'projects/demo-project/zones/us-central1-a/instances/log-node-1';
  const { there, left, google } = await thereAndBack(given, isMeant, [vm]);
  assert.is(there.length, 13);
  assert.equal(left, []);
  assert.ok(google.changes.some((change) => change.endsWith('backendServices/distributed-log/setSecurityPolicy')));
});
(hasGcloud() ? Balancer : Balancer.skip)('allows only the addresses of the latest deploy', async () => {
  const google = new FakeGoogle();
  await google.start();
  const runner = new Runner(worldOf(google), () => Promise.reject(new Error('no secret is asked for')));
  try {
    const found: unknown[] = [];
    for (const cidrs of ['203.0.113.0/24', '198.51.100.0/24,192.0.2.7']) {
      const plan = planOf(optionsOf('deploy', '--allow-cidr', cidrs), digest);
      writeFiles(realWorld, plan);
      await runner.make(plan.steps.filter(({ title }) => title.startsWith('security policy')));
      const policy = [...google.things.values()].find(({ rules }) => rules !== undefined);
      const rules = policy?.rules as { match: { config: { srcIpRanges: string[] } } }[];
      found.push(rules.map(({ match }) => match.config.srcIpRanges));
    }
    assert.equal(found, [
      [['203.0.113.0/24'], ['*']],
      [['198.51.100.0/24', '192.0.2.7/32'], ['*']],
    ]);
  } finally {
    google.stop();
  }
});
Balancer.run();
