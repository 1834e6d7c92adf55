/** A process that shares a folder with another (takeover.ts). It answers each request when that has been done. */
import { openLog } from '../../../../server/index.ts';
import { inParallel } from '../shop/shop.ts';

export type Request =
  { readonly kind: 'fill'; readonly jobs: number } | { readonly kind: 'hang' | 'work' | 'call' | 'run' };

const opening = openLog({ dir: process.argv[2]!, shared: true, notice: () => {} });
let began = (): void => {};
const hasBegun = new Promise<void>((resolve) => (began = resolve));

async function answer(request: Request): Promise<void> {
  const log = await opening;
  const slow = log.queue('slow');
  if (request.kind === 'fill') {
    const mails = log.queue('mails');
    mails.work(() => 'sent');
    await inParallel(
      64,
      request.jobs,
      async (n) => void (await (await mails.add({ to: `user${n}@example.com` })).result()),
    );
  } else if (request.kind === 'hang') {
    slow.work(() => new Promise(began));
    await slow.add(1);
    await hasBegun;
  } else if (request.kind === 'work') slow.work(began);
  else if (request.kind === 'call') await log.append('hello');
  else await hasBegun;
}
// A failure is an unhandled rejection, which prints the error and ends this process.
process.on('message', async (request: Request) => {
  await answer(request);
  process.send!(true);
});
process.on('disconnect', () => process.exit());
