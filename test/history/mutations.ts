/**
 * Mutations that make a valid history invalid, one for each anomaly that a checker must detect. Each picks a place where the
 * change certainly violates the invariant as stated, or returns undefined if there is none.
 */
import type { SeededRandom } from '../support/seededRandom.ts';
import type { Append, Event, List, Outcome, Read, ShownMessage, Told } from './history.ts';

export interface World {
  readonly events: readonly Event[];
  readonly log: readonly ShownMessage[];
  /** The final log of the third node, if it differs. */
  readonly otherLog?: readonly ShownMessage[];
}
/** Returns an invalid copy of the world, or undefined if the mutation does not apply to it. */
export type Mutation = (world: World, random: SeededRandom) => World | undefined;

type Done = Append & { readonly outcome: Extract<Outcome, { kind: 'done' }> };
const isDone = (event: Event): event is Done => event.kind === 'append' && event.outcome.kind === 'done';
const isAppend = (event: Event): event is Append => event.kind === 'append';
const isList = (event: Event): event is List => event.kind === 'read' || event.kind === 'tail';
const isRead = (event: Event): event is Read => event.kind === 'read';
const isTold = (event: Event): event is Told => event.kind === 'told';
const lastIdOf = ({ outcome, texts }: Done): number => outcome.firstId + texts.length - 1;

const someOf = <T>(random: SeededRandom, values: readonly T[]): T | undefined =>
  values.length === 0 ? undefined : random.pick(values);
const changed = <T extends Event>(world: World, event: T, change: Partial<T>): World => ({
  ...world,
  events: world.events.map((each) => (each === event ? { ...event, ...change } : each)),
});
const changedIn = (log: readonly ShownMessage[], at: number, change: Partial<ShownMessage>): ShownMessage[] =>
  log.map((each, i) => (i === at ? { ...each, ...change } : each));
const placeOf = ({ log }: World, { texts }: Append): number => log.findIndex(({ text }) => text === texts[0]);
const next = ({ log }: World): ShownMessage => {
  const { id, lamport } = log.at(-1) ?? { id: 0, lamport: 0 };
  return { id: id + 1, text: 'nobody', lamport: lamport + 1, origin: 1, seen: 0 };
};

/** Builds a mutation that changes one random event of this kind for which `fits` holds. */
const to =
  <T extends Event>(
    kind: (event: Event) => event is T,
    fits: (event: T, world: World) => boolean,
    change: (event: T, world: World, random: SeededRandom) => Partial<T>,
  ): Mutation =>
  (world, random) => {
    const event = someOf(
      random,
      world.events.filter(kind).filter((each) => fits(each, world)),
    );
    return event && changed(world, event, change(event, world, random));
  };
/** Builds a mutation that changes one message in a read or live tail. */
const toShown = (change: (message: ShownMessage) => Partial<ShownMessage>): Mutation =>
  to<List>(
    isList,
    ({ shown }) => shown.length > 0,
    ({ shown }, _, random) => {
      const at = random.int(shown.length);
      return { shown: changedIn(shown, at, change(shown[at] as ShownMessage)) };
    },
  );

/** Builds a mutation that truncates a complete read just before one of the ids that `owed` says it must return. */
const cut =
  (owed: (read: Read, world: World) => readonly number[]): Mutation =>
  (world, random) => {
    const choices = world.events
      .filter(isRead)
      .filter(({ complete }) => complete)
      .flatMap((read) => owed(read, world).flatMap((id) => (id > read.afterId ? [{ read, id }] : [])));
    const choice = someOf(random, choices);
    if (!choice) return undefined;
    return changed(world, choice.read, { shown: choice.read.shown.filter(({ id }) => id < choice.id) });
  };
/** The client's calls that precede `before` in the history, and whose returned tokens are covered by `token`. */
const coveredBy = (client: number, token: number | undefined, before: Event, { events }: World): (Append | List)[] =>
  token === undefined
    ? []
    : events.slice(0, events.indexOf(before)).flatMap((each) => {
        if (each.kind === 'told' || each.client !== client || each.tokenAfter === undefined) return [];
        const newest = each.kind === 'tail' ? (each.shown.at(-1)?.lamport ?? 0) : 0;
        return Math.max(each.tokenAfter, newest) <= token ? [each] : [];
      });
const idsIn = (call: Append | List): number[] => {
  if (call.kind === 'append') return isDone(call) ? [lastIdOf(call)] : [];
  return call.shown.slice(-1).map(({ id }) => id);
};
const toldBefore = (read: Read, { events }: World): Told[] =>
  events
    .slice(0, events.indexOf(read))
    .filter(isTold)
    .filter(({ client, token }) => client === read.client && token <= (read.token ?? 0));

/** The mutations for each invariant. */
export const mutations: Readonly<Record<string, readonly Mutation[]>> = {
  H1: [
    (world, random) => {
      const append = someOf(random, world.events.filter(isDone));
      return append && { ...world, log: world.log.filter(({ text }) => text !== append.texts.at(-1)) };
    },
  ],
  H2: [
    (world, random) => {
      const message = someOf(random, world.log);
      return message && { ...world, log: [...world.log, { ...next(world), text: message.text }] };
    },
    to(
      isDone,
      ({ key }) => key !== undefined,
      ({ outcome }) => ({ repeats: [{ ...outcome, firstId: outcome.firstId + 1 }] }),
    ),
  ],
  H3: [
    (world, random) => {
      const present = new Set(world.log.map(({ text }) => text));
      const absent = someOf(
        random,
        world.events.filter(isAppend).filter(({ texts }) => !present.has(texts[0] ?? '')),
      );
      const list = someOf(
        random,
        world.events.filter(isList).filter(({ shown }) => shown.length > 0),
      );
      if (!absent || !list) return undefined;
      return changed(world, list, {
        shown: changedIn(list.shown, list.shown.length - 1, { text: absent.texts[0] ?? '' }),
      });
    },
    to<Append>(
      isAppend,
      ({ texts }, { events }) =>
        events.some((each) => isList(each) && each.shown.some(({ text }) => texts.includes(text))),
      () => ({ outcome: { kind: 'not_done', code: 'NO_LEADER' } }),
    ),
  ],
  H4: [
    toShown(() => ({ text: 'nobody' })),
    (world) => ({ ...world, log: [...world.log, next(world)] }),
    (world, random) => {
      const list = someOf(
        random,
        world.events.filter(isList).filter(({ shown }) => shown.length > 0),
      );
      const text = list && someOf(random, list.shown)?.text;
      const append = world.events.filter(isAppend).find(({ texts }) => texts.includes(text ?? ''));
      return list && append && changed(world, append, { beganAt: list.endedAt + 1, endedAt: list.endedAt + 2 });
    },
  ],
  H5: [
    toShown(({ lamport }) => ({ lamport: lamport + 1 })),
    toShown(({ origin }) => ({ origin: (origin % 3) + 1 })),
    toShown(({ seen }) => ({ seen: seen + 1 })),
    toShown(({ id }) => ({ id: id + 1 })),
    toShown(({ text }) => ({ text: `${text}?` })),
    to(
      isDone,
      () => true,
      ({ outcome }) => ({ outcome: { ...outcome, firstLamport: outcome.firstLamport + 1 } }),
    ),
  ],
  H6: [
    (world) => ({ ...world, otherLog: world.log.slice(0, -1) }),
    (world, random) => ({ ...world, otherLog: changedIn(world.log, random.int(world.log.length), { text: 'nobody' }) }),
    (world, random) => ({ ...world, otherLog: changedIn(world.log, random.int(world.log.length), { seen: -1 }) }),
    (world, random) => {
      const at = random.int(world.log.length - 1);
      const [one, two] = world.log.slice(at, at + 2) as [ShownMessage, ShownMessage];
      return { ...world, otherLog: world.log.with(at, two).with(at + 1, one) };
    },
  ],
  H7: [
    (world, random) => {
      const at = random.int(world.log.length - 1);
      return { ...world, log: world.log.filter((_, i) => i !== at) };
    },
    (world) => ({ ...world, log: changedIn(world.log, world.log.length - 1, { id: world.log.length + 1 }) }),
  ],
  H8: [
    (world, random) => {
      const batches = world.events
        .filter(isAppend)
        .filter((each) => each.texts.length > 1 && placeOf(world, each) >= 0);
      const batch = someOf(random, batches);
      if (!batch) return undefined;
      const at = placeOf(world, batch);
      const [one, two] = batch.texts;
      return random.chance(0.5)
        ? { ...world, log: changedIn(changedIn(world.log, at, { text: two ?? '' }), at + 1, { text: one ?? '' }) }
        : { ...world, log: world.log.filter(({ text }) => text !== two) };
    },
  ],
  H9: [
    (world, random) => {
      const at = 1 + random.int(world.log.length - 1);
      return { ...world, log: changedIn(world.log, at, { lamport: world.log[at - 1]?.lamport ?? 0 }) };
    },
    to<List>(
      isList,
      ({ shown }) => shown.length > 1,
      ({ shown }) => ({ shown: changedIn(shown, 1, { lamport: (shown[0]?.lamport ?? 0) - 1 }) }),
    ),
  ],
  H10: [
    to(
      isDone,
      () => true,
      ({ outcome }) => ({ outcome: { ...outcome, firstId: outcome.firstId + 1 } }),
    ),
    to(
      isDone,
      () => true,
      ({ outcome }) => ({ outcome: { ...outcome, firstLamport: outcome.firstLamport - 1 } }),
    ),
    to(
      isDone,
      ({ key }) => key === undefined,
      ({ node }) => ({ node: (node % 3) + 1 }),
    ),
  ],
  H11: [
    // Move an append so that it begins after a later message was acknowledged.
    (world, random) => {
      const one = someOf(random, world.events.filter(isDone));
      const two =
        one &&
        someOf(
          random,
          world.events.filter(isDone).filter((each) => lastIdOf(each) > lastIdOf(one)),
        );
      return two && changed(world, one, { beganAt: two.endedAt + 1, endedAt: two.endedAt + 2 });
    },
    // Move an append so that it begins after a later message was read.
    (world, random) => {
      const one = someOf(random, world.events.filter(isDone));
      const lists = one && world.events.filter(isList).filter(({ shown }) => (shown.at(-1)?.id ?? 0) > lastIdOf(one));
      const list = someOf(random, lists ?? []);
      return one && list && changed(world, one, { beganAt: list.endedAt + 1, endedAt: list.endedAt + 2 });
    },
  ],
  H12: [
    cut((read, { events }) =>
      read.linearizable
        ? events
            .filter(isDone)
            .filter(({ endedAt }) => endedAt < read.beganAt)
            .map(lastIdOf)
        : [],
    ),
    cut((read, { events }) =>
      read.linearizable
        ? events
            .filter(isList)
            .filter(({ endedAt }) => endedAt < read.beganAt)
            .flatMap(idsIn)
        : [],
    ),
  ],
  H13: [cut((read, world) => coveredBy(read.client, read.token, read, world).filter(isList).flatMap(idsIn))],
  H14: [cut((read, world) => coveredBy(read.client, read.token, read, world).filter(isAppend).flatMap(idsIn))],
  H15: [
    cut((read, world) =>
      toldBefore(read, world).flatMap((told) => coveredBy(told.by, told.token, told, world).flatMap(idsIn)),
    ),
    // The token was passed on twice, so the read must return what the first client knew.
    cut((read, world) =>
      toldBefore(read, world).flatMap((told) =>
        world.events
          .slice(0, world.events.indexOf(told))
          .filter(isTold)
          .filter(({ client, token }) => client === told.by && token <= told.token)
          .flatMap((earlier) => coveredBy(earlier.by, earlier.token, earlier, world).flatMap(idsIn)),
      ),
    ),
  ],
  H16: [
    (world, random) => {
      const bound = world.events.filter(isAppend).flatMap((append) => {
        const place = placeOf(world, append);
        const known = coveredBy(append.client, append.token, append, world).flatMap(idsIn);
        return place >= 0 && known.length > 0 ? [{ place, known: Math.max(...known) }] : [];
      });
      const choice = someOf(random, bound);
      return choice && { ...world, log: changedIn(world.log, choice.place, { seen: choice.known - 1 }) };
    },
    (world, random) => {
      const at = random.int(world.log.length);
      return { ...world, log: changedIn(world.log, at, { seen: at + 1 + random.int(2) }) };
    },
  ],
  H17: [
    to<List>(
      isList,
      ({ shown }) => shown.length > 2,
      ({ shown }) => ({ shown: shown.filter((_, i) => i !== 1) }),
    ),
    to<List>(
      isList,
      ({ shown }) => shown.length > 0,
      ({ shown }) => ({ shown: [...shown, ...shown.slice(-1)] }),
    ),
    to<List>(
      isList,
      ({ shown }) => shown.length > 1,
      ({ shown }) => ({ shown: shown.toReversed() }),
    ),
    to<List>(
      isList,
      ({ shown }) => shown.length > 0,
      ({ afterId }) => ({ afterId: afterId + 1 }),
    ),
  ],
  H18: [
    to<Append>(
      isAppend,
      (append, world) => placeOf(world, append) >= 0,
      () => ({ outcome: { kind: 'not_done', code: 'NO_LEADER' } }),
    ),
  ],
  H19: [
    to<Append | List>(
      (event): event is Append | List => event.kind !== 'told',
      ({ token, tokenAfter }) => token !== undefined && tokenAfter !== undefined,
      ({ token = 0 }) => ({ tokenAfter: token - 1 }),
    ),
    to<Read>(
      isRead,
      ({ shown }) => shown.length > 0,
      ({ shown }) => ({ tokenAfter: (shown.at(-1)?.lamport ?? 0) - 1 }),
    ),
    to(
      isDone,
      () => true,
      ({ tokenAfter = 0 }) => ({ tokenAfter: tokenAfter - 1 }),
    ),
    to(
      isDone,
      () => true,
      ({ tokenAfter = 0 }) => ({ tokenAfter: tokenAfter + 1 }),
    ),
    to<Append | List>(
      (event): event is Append | List => event.kind !== 'told',
      ({ tokenAfter }) => tokenAfter !== undefined,
      (_, { log }) => ({ tokenAfter: (log.at(-1)?.lamport ?? 0) + 1 }),
    ),
  ],
  H20: [
    cut(({ token }, { log }) =>
      log
        .filter(({ lamport }) => lamport <= (token ?? 0))
        .slice(-1)
        .map(({ id }) => id),
    ),
    (world, random) => {
      const bound = world.events.filter(isAppend).flatMap(({ token = 0, texts }) => {
        const place = world.log.findIndex(({ text }) => text === texts[0]);
        const asked = world.log.findLast(({ lamport }) => lamport <= token)?.id ?? 0;
        return place >= 0 && asked > 0 ? [{ place, asked }] : [];
      });
      const choice = someOf(random, bound);
      return choice && { ...world, log: changedIn(world.log, choice.place, { seen: choice.asked - 1 }) };
    },
  ],
  H21: [
    (world, random) => {
      const stand = world.log.flatMap(({ text }) =>
        world.events.filter(isDone).filter(({ texts }) => texts[0] === text),
      );
      const place = 1 + random.int(stand.length);
      const [one, other] = [stand[place - 1], stand[place]];
      if (!one || !other) return undefined;
      const lane = (event: Event, at: number): Event => ({ ...event, lane: { name: 'l', place: at } }) as Append;
      const events = world.events.map((event) =>
        event === one ? lane(one, 2) : event === other ? lane(other, 1) : event,
      );
      return { ...world, events };
    },
  ],
};
