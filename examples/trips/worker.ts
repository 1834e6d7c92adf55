/** Runs the trips and their tickets. Start as many of these processes as you like, and kill them at any time. */
import { setTimeout } from 'node:timers/promises';
import { connect } from 'distributed-log/client';
import { work } from './trip.ts';

const log = connect((process.env.DISTRIBUTED_LOG_URLS ?? 'http://127.0.0.1:8001').split(','));

// A stream stands in for a slow travel agency.
work(log, async (order, key) => {
  if (order.endsWith('Atlantis')) throw new Error('there is no hotel in Atlantis');
  await log.stream('agency').append([order], { key });
  console.log(`Ordered for trip ${order}.`);
  if (order.includes('hotel')) process.send?.(order); // This tells main.ts when to kill us.
  await setTimeout(500);
});
