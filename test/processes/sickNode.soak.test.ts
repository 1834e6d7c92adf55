/** Each fault of a sick node (see test/torture/sick/), in a new cluster of real processes that runs jobs and workflows. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { lastRelease } from '../../tools/harness/releases.ts';
import { reported } from '../torture/report.ts';
import { sickFaults } from '../torture/sick/faults.ts';
import type { SickFigures } from '../torture/sick/figures.ts';

const Sick = suite('a sick node');

async function run(fault: string, node: number, releaseAt: readonly number[] = []) {
  const mixed = releaseAt.length > 0 ? ` --release ${lastRelease} --release-at ${releaseAt}` : '';
  const { violations, sick } = await reported({
    seed: '1',
    nodes: 3,
    clients: 4,
    thinkMs: 200,
    faults: sickFaults({ node }).filter(({ name }) => name === fault),
    release: { version: lastRelease, at: releaseAt },
    length: { rounds: 1 },
    say: (line) => process.stdout.write(`    ${line}\n`),
    out: 'results',
    onlyViolated: true,
    command: `npm run torture -- --faults '${fault}' --node ${node}${mixed} --seed 1`,
  });
  return { violations, ...(sick[0] as SickFigures) };
}

for (const { name } of sickFaults()) {
  Sick(`${name}: the highest node harms no work, and the lead settles`, async () => {
    const { violations, leaders, named } = await run(name, 3);
    assert.equal(violations, []);
    assert.ok(leaders.length - 1 <= 4, `the lead went ${leaders.join(' > ')}`);
    if (name.includes('pauses')) return; // The others may learn to wait for such a node, and then it keeps the lead.
    assert.ok(named, 'no other node called it sick');
    assert.is.not(leaders.at(-1), 3);
  });
}

for (const [name, node] of [
  ['sick clock steps a year ahead', 1],
  ['sick clock starts 2 hours behind', 2],
  ['sick disk takes 700 ms', 1],
  ['sick disk hangs', 2],
  ['sick crashes every 20 s', 2],
] as const)
  Sick(`${name}: the follower ${node} harms no work`, async () => assert.equal((await run(name, node)).violations, []));

for (const name of ['sick clock steps 2 hours ahead', 'sick disk takes 700 ms', 'sick crashes every 20 s'])
  Sick(`${name}: the highest node harms no work beside a node of ${lastRelease}`, async () => {
    assert.equal((await run(name, 3, [1])).violations, []);
  });

Sick.run();
