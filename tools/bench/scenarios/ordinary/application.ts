/** The process that adds jobs, runs them and awaits their results. Every library but that of pg-boss has its default settings. */
import { randomUUID } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import type { Log } from '../../../../client/node.ts';
import { libraryOf } from '../../../harness/releases.ts';
import type { Endpoint } from '../../systems/systems.ts';
import { comparedRelease } from '../badDays/libraries.ts';
import { inParallel } from '../shop/shop.ts';

export type Role = keyof typeof roles;
/** Asks for `count` jobs, either at a fixed rate or as fast as possible. */
export interface Request {
  readonly count: number;
  readonly perSecond?: number;
  /** Only `openLog` can also start a workflow's worker, an instance that waits, and a schedule. */
  readonly hasWorkflow?: boolean;
}
/** The milliseconds from the call of `add` until it resolved, and until the job's result arrived. */
export interface Timing {
  readonly addMs: number;
  readonly resultMs: number;
}

interface Mail {
  readonly to: string;
}
type Add = (mail: Mail) => Promise<{ result(): Promise<unknown> }>;

const role = process.argv[2] as Role;
const servers: readonly [Endpoint, ...Endpoint[]] = JSON.parse(process.argv[3]!);
const urls = servers.map(({ host, port }) => `http://${host}:${port}`);
const send = async ({ to }: Mail): Promise<string> => `sent to ${to}`;

function onOurLog(log: Log<string>): Add {
  const mails = log.queue<Mail, string>('mails');
  mails.work(({ value }) => send(value));
  return (mail) => mails.add(mail);
}

async function onBull(): Promise<Add> {
  const { Queue, QueueEvents, Worker } = await import('bullmq');
  const options = { connection: servers[0] };
  const mails = new Queue<Mail>('mails', options);
  const events = new QueueEvents('mails', options);
  const worker = new Worker<Mail>('mails', ({ data }) => send(data), options);
  mails.setMaxListeners(0); // Each waiting job adds a listener.
  await Promise.all([mails, events, worker].map((each) => each.waitUntilReady()));
  return async (mail) => {
    const job = await mails.add('mail', mail);
    return { result: () => job.waitUntilFinished(events) };
  };
}

/** pg-boss has no call that awaits a result. So the caller reads the job from the moment that its handler has run, until it is completed. */
async function onBoss(): Promise<Add> {
  const { openBoss, workInBatches } = await import('../../systems/peers/pgBoss.ts');
  const boss = await openBoss(servers[0], 'mails', { notify: true });
  const handled = new EventEmitter().setMaxListeners(0);
  await workInBatches<Mail>(boss, 'mails', 10, async ({ id, data }) => {
    const value = await send(data);
    handled.emit(id);
    return { value };
  });
  return async (mail) => {
    const id = randomUUID();
    const hasRun = once(handled, id);
    await boss.send('mails', mail, { id });
    const result = async (): Promise<string> => {
      await hasRun;
      for (;;) {
        await pause(1); // Reading sooner would only compete with the write of the result.
        const [job] = await boss.findJobs('mails', { id });
        if (job?.state === 'completed') return (job.output as { value: string }).value;
      }
    };
    return { result };
  };
}

let embeddedLog: Log<string> | undefined;

async function onOpenLog(): Promise<Add> {
  const { openLog } = await import('../../../../server/index.ts');
  embeddedLog = await openLog({ dir: servers[0].more!.dir! });
  return onOurLog(embeddedLog);
}

async function startWorkflow(log: Log<string>): Promise<void> {
  const hourMs = 3_600_000;
  const { createMachine } = await import('xstate');
  const { workflows } = await import('../../../../client/xstate.ts');
  const machine = createMachine({ initial: 'waiting', states: { waiting: { after: { [hourMs]: 'over' } }, over: {} } });
  const reminders = workflows(log, 'reminders', machine, { version: 'v1' });
  reminders.work();
  await reminders.start('first');
  await log.queue<Mail>('mails').schedule('hourly', { to: 'all@example.com' }, { everyMs: hourMs });
}

const roles = {
  ours: async () => onOurLog((await import('../../../../client/node.ts')).connect(urls)),
  [comparedRelease]: async () => onOurLog((await libraryOf(comparedRelease)).connect(urls)),
  openLog: onOpenLog,
  bullmq: onBull,
  'pg-boss': onBoss,
};
const ready = roles[role]!();

async function answer({ count, perSecond, hasWorkflow }: Request): Promise<Timing[]> {
  const add = await ready;
  if (hasWorkflow) await startWorkflow(embeddedLog!);
  const timings: Timing[] = [];
  const startedAt = performance.now();
  await inParallel(64, count, async (n) => {
    if (perSecond) await pause(Math.max(0, startedAt + (1000 * n) / perSecond - performance.now()));
    const mail = { to: `user${n}@example.com` };
    const beganAt = performance.now();
    const job = await add(mail);
    const addMs = performance.now() - beganAt;
    const result = await job.result();
    timings.push({ addMs, resultMs: performance.now() - beganAt });
    if (result !== (await send(mail))) throw new Error(`the job for ${mail.to} returned ${result}`);
  });
  // The turn lasts its full time, so that it includes the work that follows the last result.
  if (perSecond) await pause(Math.max(0, startedAt + (1000 * count) / perSecond - performance.now()));
  return timings;
}
// A failure is an unhandled rejection, which prints the error and ends this process.
process.on('message', async (request: Request) => process.send!(await answer(request)));
process.on('disconnect', () => process.exit());
