/** The process that runs a worker for each of many queues without jobs. Its arguments are the number of queues and the nodes' addresses. */
import { connect } from '../../../client/node.ts';
import { pause, times } from '../stage.ts';

const [count, ...urls] = process.argv.slice(2);
const log = connect(urls);
const names = times(Number(count)).map((n) => `idle${n}`);
for (const name of names) log.queue(name).work(() => {});
process.once('disconnect', () => process.exit());

// A worker creates two groups, and the second comes last.
const idleGroups = async (): Promise<number> =>
  (await log.listGroups()).filter(({ group }) => group.startsWith('idle')).length;
while ((await idleGroups()) < 2 * names.length) await pause(200);
process.send?.('ready');
