/** A deploy that only adds actions must leave no instance waiting for its old machine. Here two releases take turns at random. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { activeStatesOf } from '../../../client/workflows/matching/states.ts';
import { SeededRandom } from '../../support/seededRandom.ts';
import { isSoak } from '../../support/seeds.ts';
import { drawMachine, eventTypes, inputOf, Outside } from './generatedMachines.ts';
import { PureInstance } from './pureInstance.ts';

const Deploys = suite('workflows: deploys');
const steps = 25;
/** With the seed 334, XState drops a state that has a pending delay. */
const seeds = isSoak ? Array(1_000).keys() : [...Array(40).keys(), 334];

/** A later step would take such a delay for one that a deploy has renamed. */
function delaysOfLeftStates({ machine, current }: PureInstance): string[] {
  const [root] = current.actors;
  const active = root ? activeStatesOf(machine.root, root.state) : [];
  const delays = active.flatMap((node) => node.after.map(({ eventType }) => eventType));
  const names = root?.effects.map(({ name }) => name) ?? [];
  return names.filter((name) => name.startsWith('xstate.after.') && !delays.includes(name));
}

async function run(random: SeededRandom): Promise<void> {
  const machineWith = drawMachine(random);
  const outside = Object.assign(new Outside(), {
    run: async () => (random.chance(0.1) ? Promise.reject(new Error('it has failed')) : 'it has succeeded'),
  });
  const releases = [machineWith(outside, 1), machineWith(outside, 2)];
  const instance = new PureInstance(releases[0]!, inputOf(random.int(1_000)));
  for (let n = 0; n < steps; n++) {
    instance.machine = random.pick(releases);
    const { effects } = instance;
    if (effects.length > 0 && random.chance(0.6)) await instance.end(random.pick(effects));
    else instance.send({ type: random.pick([...eventTypes, 'refuel']), n });
    assert.equal(delaysOfLeftStates(instance), []);
  }
}

Deploys('either release of a generated machine can take each step', async () => {
  for (const seed of seeds)
    await run(new SeededRandom(`${seed}`)).catch((error) => assert.unreachable(`seed ${seed}: ${error.message}`));
});

Deploys.run();
