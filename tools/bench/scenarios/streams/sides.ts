/** The sides of the comparisons of named streams. Each can read its data back, to check it against what was acknowledged. */
import type { Side } from '../../engine/compare.ts';
import { textBytes, times } from '../../engine/stage.ts';
import { ours } from '../../systems/ours.ts';
import { countSwaps, etcd } from '../../systems/peers/etcd.ts';
import { countOnSubjects, nats } from '../../systems/peers/nats.ts';
import { reference } from '../../systems/peers/reference.ts';
import { createStreams, forEach, listStreams, readTexts } from '../../systems/streamCalls.ts';
import { accountsPrefix, roomOf } from '../../systems/streamWays.ts';
import { type Endpoint, textOf } from '../../systems/systems.ts';

/** Reads the streams, and checks each message against the number that `expected` returns for it. */
async function countIn(
  at: Endpoint,
  names: readonly string[],
  expected: (stream: number, position: number) => number,
): Promise<number> {
  let count = 0;
  await forEach([...names.entries()], async ([stream, name]) => {
    const texts = await readTexts(at, name);
    const wrong = texts.findIndex((text, position) => text !== textOf(expected(stream, position), textBytes));
    if (wrong >= 0) throw new Error(`message ${wrong} of ${name} is wrong: ${texts[wrong]}`);
    count += texts.length;
  });
  return count;
}

export function appendingSides(streams: number): readonly Side[] {
  const names = times(streams).map(roomOf);
  const more = { streams: `${streams}` };
  const protocol = {
    way: 'streams',
    more,
    prepare: (at: Endpoint) => createStreams(at, names),
    count: (at: Endpoint) => countIn(at, names, (stream) => stream),
  };
  return [
    { name: 'ours', system: ours, ...protocol },
    { name: 'ours-http', system: ours, way: 'http', count: ours.readAll },
    { name: 'nats', system: nats, way: 'subjects', more, count: countOnSubjects },
    { name: 'reference', system: reference, ...protocol },
  ];
}

const countInAccounts = async (at: Endpoint): Promise<number> =>
  countIn(at, await listStreams(at, accountsPrefix), (_, position) => position);

export const conditionalSides: readonly Side[] = [
  { name: 'ours', system: ours, way: 'conditional', count: countInAccounts },
  { name: 'etcd', system: etcd, way: 'swap', count: countSwaps },
];
