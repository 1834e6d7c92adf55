/**
 * Network faults in the kernel, such as packet loss, with no proxy between the nodes.
 *
 * Preparing the first of them moves the cluster into namespaces (namespaces.ts). The nodes then no longer use cables, so packet
 * faults and cable faults need separate runs. A cable fault would have no effect, so it throws instead.
 */
import type { SeededRandom } from '../../support/seededRandom.ts';
import { broken, type Fault, seconds, type World } from '../fault.ts';
import { once } from './faults.ts';
import { type Lift, Namespaces, reasonAgainstNamespaces, reasonAgainstNarrowLinks } from './namespaces.ts';

const noNamespaces = once(reasonAgainstNamespaces);
const noNarrowLinks = once(() => noNamespaces() ?? reasonAgainstNarrowLinks());

const networkOf = new WeakMap<object, Namespaces>();

async function prepareNetwork(world: World): Promise<void> {
  const { cluster } = world;
  if (networkOf.has(cluster)) return;
  const network = await Namespaces.around(cluster);
  networkOf.set(cluster, network);
  world.atEnd(() => network.end());
  const refuse = (): never => {
    throw new Error('cable faults do not work on nodes in network namespaces');
  };
  cluster.trouble = refuse;
  cluster.silence = refuse;
  cluster.reset = refuse;
}

const theNetwork = ({ cluster }: World): Namespaces => {
  const network = networkOf.get(cluster);
  if (!network) throw new Error('the nodes were started without namespaces');
  return network;
};

/** How long a fault lasts: often barely noticeable, sometimes long enough for TCP's retransmissions to back off. */
const time = (random: SeededRandom): number =>
  random.chance(0.4) ? random.between(100, 500) : random.between(500, 5_000);
const one = (world: World, random: SeededRandom): number[] => [world.take(random)];
const theLeader = (world: World, random: SeededRandom): number[] => [world.take(random, world.leader())];
const nobody = (): number[] => [];

interface PacketFault {
  readonly name: string;
  /** Picks the affected nodes. An empty list means the whole network. */
  readonly pick?: (world: World, random: SeededRandom) => number[];
  readonly needs?: () => string | undefined;
  /** Starts the fault. Returns a function that clears it, and a description. */
  readonly begin: (at: {
    readonly network: Namespaces;
    readonly id: number;
    readonly others: readonly number[];
    readonly random: SeededRandom;
  }) => readonly [lift: Lift, words?: string];
}

const packetFault = ({ name, pick = one, needs = noNamespaces, begin }: PacketFault): Fault => ({
  name: `packets ${name}`,
  alone: pick === nobody,
  get needs() {
    return needs();
  },
  prepare: prepareNetwork,
  run: async (world, random) => {
    const ids = pick(world, random);
    const [id = 0] = ids;
    const network = theNetwork(world);
    const others = world.cluster.ids.filter((other) => other !== id);
    const ms = time(random);
    let lift: Lift = () => {};
    let words: string | undefined;
    await broken(world, ids, 'cut', {
      during: async () => {
        [lift, words = ''] = begin({ network, id, others, random });
        await world.pause(ms);
      },
      mend: () => lift(),
    });
    return `packets ${name}: ${[ids.length === 0 ? 'all' : id, words].filter(Boolean).join(' ')} for ${seconds(ms)}`;
  },
});

const all =
  (lifts: readonly Lift[]): Lift =>
  () => {
    for (const lift of lifts) lift();
  };

export const packetFaults: readonly Fault[] = [
  packetFault({ name: 'lost both ways', begin: ({ network, id }) => [network.isolate(id)] }),
  packetFault({ name: 'of the leader lost', pick: theLeader, begin: ({ network, id }) => [network.isolate(id)] }),
  packetFault({
    name: 'not heard',
    begin: ({ network, id, others }) => [all(others.map((other) => network.drop(other, id)))],
  }),
  packetFault({
    name: 'not said',
    begin: ({ network, id, others }) => [all(others.map((other) => network.drop(id, other)))],
  }),
  packetFault({
    name: 'lost one way',
    begin: ({ network, id, others, random }) => {
      const to = random.pick(others);
      return [network.drop(id, to), `to ${to}`];
    },
  }),
  packetFault({ name: 'answered with resets', begin: ({ network, id }) => [network.cut(id)] }),
  packetFault({
    name: 'lost at random',
    begin: ({ network, id, random }) => {
      const percent = 1 + random.int(40);
      return [network.lose(percent, id), `${percent} %`];
    },
  }),
  packetFault({
    name: 'lost everywhere',
    pick: nobody,
    begin: ({ network, random }) => {
      const percent = 1 + random.int(15);
      return [network.lose(percent), `${percent} %`];
    },
  }),
  packetFault({
    name: 'on narrow links',
    pick: nobody,
    needs: noNarrowLinks,
    begin: ({ network, random }) => {
      const mbit = 1 + random.int(10);
      network.narrow(mbit);
      return [() => network.heal(), `${mbit} Mbit/s`];
    },
  }),
];
