/** During a deploy, the library of the last release and this one take turns at the steps of one instance. */
import * as assert from 'uvu/assert';
import { type AnyStateMachine, assign, createMachine, fromPromise } from 'xstate';
import { connect } from '../../../client/node.ts';
import { type Workflows, workflows } from '../../../client/xstate.ts';
import { lastRelease, libraryOf } from '../../../tools/harness/releases.ts';
import { userSuite } from '../../command/user.ts';
import { untilTrue } from '../../support/waiting.ts';
import { manyInvocations } from './manyInvocations.ts';

const test = userSuite('workflows: beside the last release');

const libraries = { current: { connect, workflows }, last: await libraryOf(lastRelease) };

type Handle = Workflows<AnyStateMachine>;
type HandlesOf = (machine: AnyStateMachine) => readonly [first: Handle, second: Handle];

class Money {
  readonly cents: number;
  constructor(cents: number) {
    this.cents = cents;
  }
}
const classes = {
  Money: { type: Money, save: ({ cents }: Money) => cents, load: (cents: number) => new Money(cents) },
};

/** With a long `padding`, most records are patches. */
const wallet = createMachine({
  types: { input: {} as string, context: {} as { padding: string; total: Money } },
  context: ({ input }) => ({ padding: input, total: new Money(0) }),
  initial: 'open',
  states: {
    open: {
      on: {
        add: {
          actions: assign({ total: ({ context, event }) => new Money(context.total.cents + event.amount.cents) }),
        },
        close: 'closing',
      },
    },
    closing: { invoke: { src: fromPromise(async () => {}), onDone: 'closed' } },
    closed: { type: 'final' },
  },
  output: ({ context }) => context.total.cents,
});

for (const [first, second] of [
  ['current', 'last'],
  ['last', 'current'],
] as const) {
  /** `use` gets a function that makes a workflow's handle with each library. */
  const testBoth = (title: string, use: (handlesOf: HandlesOf) => Promise<void>): void =>
    test(`the ${second} library continues what the ${first} one has started, ${title}`, async ({ node }) => {
      const clients = [libraries[first], libraries[second]].map((library) => ({
        library,
        log: library.connect(node.url),
      }));
      try {
        await use(
          (machine) =>
            clients.map(({ library, log }) =>
              library.workflows(log, 'flow', machine, { version: 'v1', classes }),
            ) as never,
        );
      } finally {
        await Promise.all(clients.map(({ log }) => log.close()));
      }
    });

  testBoth('with a stored class', async (handlesOf) => {
    const handles = handlesOf(wallet);
    const [starter, other] = handles;
    other.work();
    for (const [id, padding] of Object.entries({ whole: '', patched: 'x'.repeat(10_000) })) {
      await starter.start(id, padding);
      for (const [i, handle] of [...handles, ...handles].entries()) {
        const { context } = await handle.send(id, { type: 'add', amount: new Money(1) });
        assert.equal(context.total, new Money(i + 1));
      }
      await starter.send(id, { type: 'close' });
      for (const handle of handles) assert.is(await handle.result(id), 4);
    }
  });

  testBoth('with shared lists', async (handlesOf) => {
    const count = 40;
    let runs = 0;
    const handles = handlesOf(manyInvocations(count, 'inline', async () => runs++));
    const [starter, other] = handles;
    await starter.start('many', undefined);
    other.work({ concurrency: 1 });
    await untilTrue('the first tasks', () => runs > 0);
    starter.work({ concurrency: 1 });
    for (const handle of handles) assert.equal(await handle.result('many'), [...Array(count).keys()]);
    assert.is(runs, count);
  });
}

test.run();
