/**
 * The process that starts the workflows, runs them and awaits their results. Each side has its own, because DBOS uses
 * AsyncLocalStorage, which slows down every promise in a process.
 */
import { once } from 'node:events';
import { Agent, type IncomingMessage, request } from 'node:http';
import { createServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import type { WorkflowContext } from '@restatedev/restate-sdk';
import { assign, fromPromise, setup } from 'xstate';
import { connect } from '../../../../client/node.ts';
import { stepQueue } from '../../../../client/steps/index.ts';
import { workflows } from '../../../../client/xstate.ts';
import { libraryOf } from '../../../harness/releases.ts';
import type { Endpoint } from '../../systems/systems.ts';
import { comparedRelease } from '../badDays/libraries.ts';
import { inParallel } from '../shop/shop.ts';

export type Role = keyof typeof roles;
/** Asks for some workflows to run. The reply is the milliseconds that they took. */
export interface Request {
  readonly count: number;
  readonly atOnce: number;
}

const role = process.argv[2] as Role;
const server: Endpoint = JSON.parse(process.argv[3]!);
const maxAtOnce = Number(process.argv[4]);
const address = `${server.host}:${server.port}`;
const task = async (n: number): Promise<number> => n + 1;
type RunWorkflow = (id: string, input: number) => Promise<unknown>;
const checked =
  (run: RunWorkflow): RunWorkflow =>
  async (id, input) => {
    const result = await run(id, input);
    if (result !== input + 3) throw new Error(`the workflow ${id} returned ${result} instead of ${input + 3}`);
  };

function onOurLog(library = { connect, workflows }): RunWorkflow {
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
  const flows = library.workflows(library.connect(`http://${address}`), 'steps', machine, { version: 'v1' });
  flows.work();
  return checked((id, input) => flows.start(id, input).then(() => flows.result(id)));
}

/** A job occupies a slot of its worker from its first step to its last, so there is a slot for each caller. */
function asJobsWithSteps(): RunWorkflow {
  const queue = stepQueue<number, number>(connect(`http://${address}`), 'threeSteps');
  queue.work(
    async ({ value, step }) => {
      const first = await step('first', () => task(value));
      const second = await step('second', () => task(first));
      return step('third', () => task(second));
    },
    { concurrency: maxAtOnce },
  );
  return checked((id, input) => queue.add(input, { id }).then((job) => job.result()));
}

/** DBOS is fastest without a queue: the workflow runs in the process that starts it, and its result needs no polling. */
async function onDbos(): Promise<RunWorkflow> {
  const { DBOS } = await import('@dbos-inc/dbos-sdk');
  const step = DBOS.registerStep(task, { name: 'task' });
  const steps = DBOS.registerWorkflow(async (n: number) => step(await step(await step(n))), { name: 'steps' });
  const systemDatabaseUrl = `postgresql://postgres@${address}/bench?sslmode=disable`;
  DBOS.setConfig({ name: 'bench', systemDatabaseUrl, systemDatabasePoolSize: maxAtOnce + 8, logLevel: 'error' });
  await DBOS.launch();
  return checked((id, input) => DBOS.withNextWorkflowID(id, () => steps(input)));
}

/** Restate's nodes call the workflow's code, which this process serves over HTTP/2. */
async function serveToRestate(name: string): Promise<void> {
  process.env.RESTATE_LOGGING = 'ERROR'; // By default, the SDK prints two lines for each workflow.
  const sdk = await import('@restatedev/restate-sdk');
  const run = async (context: WorkflowContext, input: number): Promise<number> => {
    const first = await context.run('first', () => task(input));
    const second = await context.run('second', () => task(first));
    return context.run('third', () => task(second));
  };
  const steps = sdk.workflow({ name, handlers: { run } });
  // The SDK's own `serve` would listen on every interface.
  const service = createServer(sdk.createEndpointHandler({ services: [steps] })).listen(0, server.host);
  await once(service, 'listening');
  const registered = await fetch(`${server.more?.admin}/deployments`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ uri: `http://${server.host}:${(service.address() as AddressInfo).port}` }),
  });
  if (!registered.ok) throw new Error(`Restate did not register the workflow: ${await registered.text()}`);
}

async function onRestate(): Promise<RunWorkflow> {
  await serveToRestate('steps');
  const clients = await import('@restatedev/restate-sdk-clients');
  const ingress = clients.connect({ url: `http://${address}` });
  // One call that starts the workflow and awaits its result is faster than `workflowSubmit` followed by `workflowAttach`.
  return checked((key, parameter) => ingress.call({ service: 'steps', handler: 'run', key, parameter }));
}

/** Makes the same call as Restate's official client, but without `fetch`, which costs much more CPU time than `node:http`. */
async function onRestateOverHttp(): Promise<RunWorkflow> {
  await serveToRestate('plainSteps');
  const options = {
    method: 'POST',
    agent: new Agent({ keepAlive: true }),
    headers: { 'content-type': 'application/json' },
  };
  return checked(async (key, input) => {
    const call = request(`http://${address}/plainSteps/${key}/run`, options).end(JSON.stringify(input));
    const [response] = (await once(call, 'response')) as [IncomingMessage];
    let body = '';
    await once(
      response.on('data', (chunk) => {
        body += chunk;
      }),
      'end',
    );
    if (response.statusCode !== 200) throw new Error(`Restate answered ${response.statusCode}: ${body}`);
    return JSON.parse(body);
  });
}

const roles = {
  ours: onOurLog,
  steps: asJobsWithSteps,
  release: async () => onOurLog(await libraryOf(comparedRelease)),
  restate: onRestate,
  restateOverHttp: onRestateOverHttp,
  dbos: onDbos,
};
const ready = roles[role]();
let started = 0;

async function answer(request: Request): Promise<number> {
  const run = await ready;
  const beganAt = performance.now();
  await inParallel(request.atOnce, request.count, (n) => run(`${started++}`, n));
  return performance.now() - beganAt;
}
// A failure is an unhandled rejection, which prints the error and ends this process.
process.on('message', async (request: Request) => process.send!(await answer(request)));
process.on('disconnect', () => process.exit());
