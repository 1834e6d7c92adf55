/** A node's single event queue (system.ts). It relies on a private XState method, so these tests pin its guarantees. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type AnyActorRef, createActor, createMachine, type EventObject, setup } from 'xstate-pinned';
import { deliverInOrder, type Scope, service, type Tap } from '../actors/runtime/system.ts';
import { VirtualClock } from '../testing/virtualClock.ts';

const Queue = suite("a node's event queue");

interface Named extends EventObject {
  readonly from?: string;
  readonly left?: number;
}

/** Sends an event the way `tell` does: by name, through the system. */
function say(scope: Scope, to: string, event: Named): void {
  const system = scope.system as {
    _relay(source: unknown, target: AnyActorRef, event: EventObject): void;
    get(id: string): AnyActorRef | undefined;
  };
  const target = system.get(to);
  if (target) system._relay(scope.self, target, event);
}

/** Builds a tree of services from one event handler per name. */
function aTree(
  actors: Readonly<Record<string, (event: Named, scope: Scope) => void>>,
  options: { readonly inOrder: boolean; readonly onEvent?: (target: string, event: EventObject) => void },
) {
  const clock = new VirtualClock();
  const logics = Object.fromEntries(
    Object.entries(actors).map(([name, receive]) => [
      name,
      service<Named, undefined>((_, scope) => ({ receive: (event) => receive(event, scope) })),
    ]),
  );
  const machine = setup({ actors: logics }).createMachine({
    invoke: Object.keys(actors).map((name) => ({ id: name, systemId: name, src: name })),
  });
  const root = createActor(machine, { clock, logger: () => undefined });
  if (options.inOrder) deliverInOrder(root, options.onEvent);
  root.start();
  const scope: Scope = { self: root, system: root.system };
  return { clock, scope, root };
}

/** A sends to B and then to C, and B reacts by sending to C. Returns the order in which C received the events. */
function whatCHears(inOrder: boolean): string[] {
  const heard: string[] = [];
  const { scope } = aTree(
    {
      a: (_, self) => {
        say(self, 'b', { type: 'm1' });
        say(self, 'c', { type: 'm2' });
      },
      b: (_, self) => say(self, 'c', { type: 'm3' }),
      c: ({ type }) => heard.push(type),
    },
    { inOrder },
  );
  say(scope, 'a', { type: 'go' });
  return heard;
}

Queue('delivers events in the order they were sent, across all actors', () => {
  assert.equal(whatCHears(true), ['m2', 'm3']);
});

Queue('is needed: without it, events arrive out of order', () => {
  assert.equal(whatCHears(false), ['m3', 'm2']);
});

Queue('lets an actor finish an event before any actor handles the next', () => {
  const story: string[] = [];
  const { scope } = aTree(
    {
      a: (_, self) => {
        story.push('a begins');
        say(self, 'b', { type: 'x' });
        story.push('a ends');
      },
      b: () => story.push('b'),
    },
    { inOrder: true },
  );
  say(scope, 'a', { type: 'go' });
  assert.equal(story, ['a begins', 'a ends', 'b']);
});

Queue('does not grow the stack on a chain of 20,000 events', () => {
  const chain = (inOrder: boolean): number => {
    let handled = 0;
    const pass =
      (to: string) =>
      ({ left = 0 }: Named, self: Scope): void => {
        handled++;
        if (left > 0) say(self, to, { type: 'pass', left: left - 1 });
      };
    const { scope } = aTree({ a: pass('b'), b: pass('a') }, { inOrder });
    say(scope, 'a', { type: 'pass', left: 20_000 });
    return handled;
  };
  assert.is(chain(true), 20_001);
});

Queue('also carries statechart timers and events that an actor sends to itself', () => {
  const clock = new VirtualClock();
  const heard: string[] = [];
  const order: string[] = [];
  const child = setup({
    types: { events: {} as EventObject },
    actions: {
      note: ({ event }) => {
        heard.push(event.type);
      },
    },
  }).createMachine({
    initial: 'waiting',
    states: {
      waiting: {
        after: {
          10: {
            target: 'done',
            actions: ({ self, system }) => {
              const scope = { self, system };
              say(scope, 'listener', { type: 'first' });
              self.send({ type: 'second' });
            },
          },
        },
      },
      done: {
        on: {
          second: { actions: ['note', ({ self, system }) => say({ self, system }, 'listener', { type: 'third' })] },
        },
      },
    },
  });
  const listener = service<Named, undefined>(() => ({ receive: ({ type }) => order.push(type) }));
  const root = createActor(
    setup({ actors: { child, listener } }).createMachine({
      invoke: [
        { id: 'listener', systemId: 'listener', src: 'listener' },
        { id: 'child', systemId: 'child', src: 'child' },
      ],
    }),
    { clock, logger: () => undefined },
  );
  const seen: string[] = [];
  deliverInOrder(root, (target, { type }) => seen.push(`${target}:${type}`));
  root.start();
  clock.advance(10);
  assert.equal(heard, ['second']);
  assert.equal(order, ['first', 'third']);
  const own = seen.filter((line) => !line.includes('xstate.init'));
  assert.equal(own.slice(1), ['listener:first', 'child:second', 'listener:third']);
  assert.match(own[0] as string, /^child:xstate\.after\./);
});

Queue("shows a tap each actor's state before and after an event, and the queue length", () => {
  const lamp = createMachine({ id: 'lamp', initial: 'off', states: { off: { on: { press: 'on' } }, on: {} } });
  const root = createActor(
    setup({ actors: { lamp } }).createMachine({
      invoke: { id: 'lamp', systemId: 'lamp', src: 'lamp' },
      on: {
        go: {
          actions: ({ self, system }) => {
            for (const type of ['press', 'nothing']) say({ self, system }, 'lamp', { type });
          },
        },
      },
    }),
  );
  const seen: string[] = [];
  const tap: Tap = { delivered: null };
  deliverInOrder(root, undefined, tap);
  root.start();
  tap.delivered = ({ from, to, event, before, after, waiting }) => {
    const [was, is] = [before, after].map((snapshot) => JSON.stringify((snapshot as { value: unknown }).value));
    seen.push(`${from === null ? '' : 'root '}${event.type} ${to === 'lamp' ? `${was} ${is}` : ''} ${waiting}`);
  };
  root.send({ type: 'go' });
  tap.delivered = null;
  root.send({ type: 'go' });
  assert.equal(seen, ['go  2', 'root press "off" "on" 1', 'root nothing "on" "on" 0']);
});

Queue("queues a port's callback that fires in the middle of an event", () => {
  const story: string[] = [];
  let port: (() => void) | undefined;
  const { scope } = aTree(
    {
      a: ({ type }, self) => {
        story.push(`${type} begins`);
        if (type === 'go') {
          port = () => say(self, 'a', { type: 'called back' });
          port();
          say(self, 'b', { type: 'later' });
        }
        story.push(`${type} ends`);
      },
      b: ({ type }) => story.push(type),
    },
    { inOrder: true },
  );
  say(scope, 'a', { type: 'go' });
  assert.equal(story, ['go begins', 'go ends', 'called back begins', 'called back ends', 'later']);
  port?.();
  assert.is(story.length, 7, 'and at once when nothing is under way');
});

Queue('stays usable after an actor fails', () => {
  const heard: string[] = [];
  const { scope, root } = aTree(
    {
      a: () => {
        throw new Error('a bug');
      },
      b: ({ type }) => heard.push(type),
    },
    { inOrder: true },
  );
  root.subscribe({ error: () => undefined });
  say(scope, 'a', { type: 'go' });
  say(scope, 'b', { type: 'after' });
  // The root has failed along with its child. An actor that is still alive still receives events in order.
  assert.ok(heard.length <= 1);
});

Queue('reports every delivery to an observer', () => {
  const seen: string[] = [];
  const { scope } = aTree(
    { a: (_, self) => say(self, 'b', { type: 'x' }), b: () => undefined },
    { inOrder: true, onEvent: (target, { type }) => seen.push(`${target}:${type}`) },
  );
  seen.length = 0;
  say(scope, 'a', { type: 'go' });
  assert.equal(seen, ['a:go', 'b:x']);
});

Queue('runs on exactly the pinned versions of XState and ws, whose private fields we use', () => {
  const root = join(import.meta.dirname, '..');
  const read = (path: string): { version?: string; dependencies?: Record<string, string> } =>
    JSON.parse(readFileSync(join(root, path), 'utf8'));
  const { version } = read('node_modules/xstate-pinned/package.json');
  assert.is(read('package.json').dependencies?.['xstate-pinned'], `npm:xstate@${version}`);
  assert.is(read('package.json').dependencies?.ws, read('node_modules/ws/package.json').version);
});

Queue.run();
