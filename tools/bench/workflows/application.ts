/**
 * The process that starts the workflows, runs them and awaits their results. Each side has its own, because DBOS uses
 * AsyncLocalStorage, which slows down every promise in a process.
 */
import { assign, createMachine, fromPromise, setup } from 'xstate';
import { connect } from '../../../client/node.ts';
import { workflows } from '../../../client/xstate.ts';
import { inParallel } from '../shop/shop.ts';

export type Role = keyof typeof roles;
/** Each request is a number of workflows to run, or 'heap'. The reply is the milliseconds they took, or the heap's size in MiB. */
export type Request = number | 'heap';

const [role, address, atOnce] = [process.argv[2] as Role, process.argv[3], Number(process.argv[4])];
const task = async (n: number): Promise<number> => n + 1;
type RunWorkflow = (id: string, input: number) => Promise<unknown>;
const checked =
  (run: RunWorkflow): RunWorkflow =>
  async (id, input) => {
    const result = await run(id, input);
    if (result !== input + 3) throw new Error(`the workflow ${id} returned ${result} instead of ${input + 3}`);
  };

function onOurLog(): RunWorkflow {
  const base = setup({
    types: { context: {} as { n: number }, input: {} as number },
    actors: { task: fromPromise(({ input }: { input: number }) => task(input)) },
  });
  const step = (target: string) =>
    base.createStateConfig({
      invoke: {
        src: 'task',
        input: ({ context }) => context.n,
        onDone: { target, actions: assign({ n: ({ event }) => event.output }) },
      },
    });
  const machine = base.createMachine({
    context: ({ input }) => ({ n: input }),
    initial: 'first',
    states: { first: step('second'), second: step('third'), third: step('done'), done: { type: 'final' } },
    output: ({ context }) => context.n,
  });
  const flows = workflows(connect(`http://${address}`), 'steps', machine, { version: 'v1' });
  flows.work({ concurrency: atOnce });
  return checked((id, input) => flows.start(id, input).then(() => flows.result(id)));
}

/** DBOS is fastest without a queue: the workflow runs in the process that starts it, and its result needs no polling. */
async function onDbos(): Promise<RunWorkflow> {
  const { DBOS } = await import('@dbos-inc/dbos-sdk');
  const step = DBOS.registerStep(task, { name: 'task' });
  const steps = DBOS.registerWorkflow(async (n: number) => step(await step(await step(n))), { name: 'steps' });
  const systemDatabaseUrl = `postgresql://postgres@${address}/bench?sslmode=disable`;
  DBOS.setConfig({ name: 'bench', systemDatabaseUrl, systemDatabasePoolSize: atOnce + 8, logLevel: 'error' });
  await DBOS.launch();
  return checked((id, input) => DBOS.withNextWorkflowID(id, () => steps(input)));
}

/** These instances are only started. Each then waits for a day. */
function waiting(): RunWorkflow {
  const states = { waiting: { after: { 86400000: 'done' } }, done: { type: 'final' } } as const;
  const machine = createMachine({ initial: 'waiting', states });
  const flows = workflows(connect(`http://${address}`), 'waiting', machine, { version: 'v1' });
  flows.work();
  return (id) => flows.start(id);
}

const roles = { ours: onOurLog, dbos: onDbos, waiting };
const ready = roles[role]();
let started = 0;

async function answer(request: Request): Promise<number> {
  if (request === 'heap') {
    globalThis.gc!();
    return process.memoryUsage().heapUsed / 2 ** 20;
  }
  const run = await ready;
  const beganAt = performance.now();
  await inParallel(atOnce, request, (n) => run(`${started++}`, n));
  return performance.now() - beganAt;
}
// A failure is an unhandled rejection, which prints the error and ends this process.
process.on('message', async (request: Request) => process.send!(await answer(request)));
process.on('disconnect', () => process.exit());
