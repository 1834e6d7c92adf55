/** The load balancer's allowlist after a deploy with different addresses, against a fake Cloud Armor. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { planOf } from '../../scripts/cloud/plan.ts';
import { Runner } from '../../scripts/cloud/run.ts';
import type { Outcome } from '../../scripts/cloud/world.ts';
import { digest, FakeCloudWorld, failure, fine, missing, optionsOf } from './cloudWorld.ts';

interface Rule {
  readonly priority: number;
  readonly action: string;
  readonly preview?: boolean;
  readonly match: { readonly config: { readonly srcIpRanges: readonly string[] } };
}
const last = 2_147_483_647;
const ruleOf = (priority: number, action: string, ...srcIpRanges: readonly string[]): Rule => ({
  priority,
  action,
  match: { config: { srcIpRanges } },
});

/**
 * A policy is created from a file, and afterwards changed only rule by rule: an import patches the policy, and Google's API
 * says that a patch cannot change rules. A rule has at most ten ranges, and a single address is returned as a range.
 */
class Armor {
  rules: readonly Rule[] | undefined;
  /** The allowed addresses after each change. */
  readonly history: (readonly string[])[] = [];
  readonly world: FakeCloudWorld = new FakeCloudWorld((argv) => this.#answer(argv));

  get allowed(): readonly string[] {
    const open = this.rules?.find(({ priority }) => priority === last)?.action === 'allow';
    const rules = this.rules?.filter(
      ({ priority, action, preview }) => action === 'allow' && preview !== true && priority !== last,
    );
    return [...(open ? ['*'] : []), ...(rules?.flatMap(({ match }) => match.config.srcIpRanges) ?? [])].sort();
  }

  #answer(argv: readonly string[]): Outcome {
    const value = (flag: string): string | undefined =>
      argv.find((word) => word.startsWith(`${flag}=`))?.slice(flag.length + 1);
    const [, , , verb, ruleVerb, name] = argv;
    if (verb === 'describe') return this.rules === undefined ? missing : fine([{ rules: this.rules }]);
    if (verb === 'import') return failure('HTTPError 412: Invalid fingerprint.');
    if (verb === 'create') {
      const { rules } = JSON.parse(this.world.read(value('--file-name') ?? '')) as { rules: readonly Rule[] };
      return this.#keep(rules);
    }
    const priority = Number(name);
    const before = this.rules?.find((rule) => rule.priority === priority);
    const others = this.rules?.filter((rule) => rule !== before) ?? [];
    if ((before === undefined) !== (ruleVerb === 'create')) return failure(`HTTPError 400: priority ${priority}`);
    if (ruleVerb === 'delete') return priority === last ? failure('HTTPError 400') : this.#keep(others);
    const ranges = value('--src-ip-ranges')?.split(',') ?? before?.match.config.srcIpRanges ?? [];
    const action = value('--action')?.replace(/^deny-(\d+)$/, 'deny($1)') ?? before?.action ?? '';
    return this.#keep([...others, ruleOf(priority, action, ...ranges)]);
  }
  #keep(rules: readonly Rule[]): Outcome {
    if (rules.some(({ match }) => match.config.srcIpRanges.length > 10)) return failure('HTTPError 400: too many');
    const asRange = (range: string): string => (/^[\d.]+$/.test(range) ? `${range}/32` : range);
    this.rules = rules.map((rule) => ({
      ...rule,
      match: { config: { srcIpRanges: rule.match.config.srcIpRanges.map(asRange) } },
    }));
    this.history.push(this.allowed);
    return fine();
  }

  async deploy(...cidrs: readonly string[]): Promise<void> {
    const { steps, files } = planOf(optionsOf('deploy', '--allow-cidr', cidrs.join(',')), digest);
    for (const [path, content] of files) this.world.write(path, content);
    const runner = new Runner(this.world, () => Promise.reject(new Error('no secret is asked for')));
    await runner.make(steps.filter(({ title }) => title.startsWith('security policy')));
  }
}

const Policy = suite('allowed addresses');
const office = '203.0.113.7';
const many = Array.from({ length: 23 }, (_, i) => `198.51.100.${i}`);
const asRanges = (...addresses: readonly string[]): readonly string[] => addresses.map((one) => `${one}/32`).sort();

Policy('are those of the last deploy, and no others', async () => {
  const armor = new Armor();
  await armor.deploy(office);
  assert.equal(armor.allowed, [`${office}/32`]);
  await armor.deploy('198.51.100.0/24', '2001:DB8:0::/32');
  assert.equal(armor.allowed, ['198.51.100.0/24', '2001:db8::/32']);
  await armor.deploy(...many);
  assert.equal(armor.allowed, asRanges(...many));
  await armor.deploy(office);
  assert.equal(armor.allowed, [`${office}/32`]);
});
Policy('cause no change when a deploy lists the same ones in another form or order', async () => {
  const armor = new Armor();
  await armor.deploy(office, '2001:DB8:0::/32');
  const made = armor.world.changes.length;
  await armor.deploy('2001:db8::/32', `${office}/32`, office);
  assert.is(armor.world.changes.length, made);
});
Policy('that stay allowed are never locked out during a change', async () => {
  const armor = new Armor();
  await armor.deploy(...many);
  armor.history.length = 0;
  const next = [office, ...many.slice(4).toReversed(), '192.0.2.1', '192.0.2.2', '192.0.2.3', '192.0.2.4', '192.0.2.5'];
  await armor.deploy(...next);
  assert.equal(armor.allowed, asRanges(...next));
  for (const allowed of armor.history)
    for (const address of many.slice(4)) assert.ok(allowed.includes(`${address}/32`), address);
});
Policy('are the only ones admitted, even after manual changes to the policy', async () => {
  const armor = new Armor();
  await armor.deploy(office);
  armor.rules = [
    ruleOf(1000, 'deny(403)', '192.0.2.9/32'),
    ruleOf(7, 'allow', '*'),
    { ...ruleOf(8, 'allow', `${office}/32`), preview: true },
    ruleOf(last, 'allow', '*'),
  ];
  await armor.deploy(office);
  assert.equal(armor.allowed, [`${office}/32`]);
  assert.ok(
    armor.rules?.some(({ action }) => action === 'deny(403)'),
    'whom somebody keeps out stays out',
  );
});
Policy.run();
