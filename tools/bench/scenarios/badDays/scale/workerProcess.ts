/** A worker process whose jobs take no time. It only counts its runs, because a report for each would limit its rate. */
import { ownTick } from '../../../engine/stage.ts';
import { libraryOf } from '../libraries.ts';
import type { Handler } from '../library.ts';
import { now } from '../messages.ts';
import type { Command, Plan, Tally } from './worker.ts';

const { side, settings, conduct } = JSON.parse(process.argv[2]!) as Plan;
const library = await libraryOf(side);
const ownQueue = conduct === 'addAnother' ? library.open(settings) : undefined;

let runs = 0;
let firstAt = 0;
let usageAtFirst = process.cpuUsage();
let release: () => void;
const released = new Promise<void>((resolve) => {
  release = resolve;
});

const handle: Handler = async (job) => {
  if (runs++ === 0) {
    firstAt = now();
    usageAtFirst = process.cpuUsage();
  }
  await ownTick();
  if (conduct === 'throw') throw new Error('the service is down');
  if (conduct === 'awaitRelease') await released;
  await ownQueue?.addOne(job);
};

const worker = library.work(settings, handle);
function report(): void {
  const { user, system } = process.cpuUsage(usageAtFirst);
  process.send!({ runs, firstAt, at: now(), cpuMs: (user + system) / 1000 } satisfies Tally);
}
process.once('disconnect', () => process.exit(1));
process.on('message', async (command: Command) => {
  if (command === 'release') release();
  if (command === 'close') await worker.close(1_000);
  report();
});
report();
