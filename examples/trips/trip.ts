/** A business trip as a job with steps: it waits for an approval, books a flight and a hotel, and issues the tickets. */
import type { Log } from 'distributed-log/client';
import { StepFailed, stepQueue } from 'distributed-log/steps';

export type Trip = { city: string; travellers: string[] };
type Events = { approved: { by: string }; refused: null };
/** A step can run again after a crash, so the agency must ignore an order whose `key` it has seen. */
export type Agency = (order: string, key: string) => Promise<void>;

export const tripsOf = (log: Log<string>) => stepQueue<Trip, string, Events>(log, 'trips');

export function work(log: Log<string>, agency: Agency): void {
  const options = { leaseMs: 3_000, backoffMs: 100 }; // After `leaseMs`, another worker gets the jobs of a killed one.
  const tickets = log.queue<string, string>('tickets');
  tickets.work(({ value }) => `ticket for ${value}`, options);

  tripsOf(log).work(async ({ id, value, step, waitFor, callAll }) => {
    // The job is parked during this wait, and occupies no worker.
    const answer = await waitFor('approval', ['approved', 'refused'], { afterMs: 3 * 86_400_000 });
    if (answer?.event !== 'approved') return 'not approved';

    await step('flight', ({ key }) => agency(`${id}: book a flight`, key));
    try {
      await step('hotel', ({ key }) => agency(`${id}: book a hotel in ${value.city}`, key), { tries: 3 });
    } catch (error) {
      if (!(error instanceof StepFailed)) throw error;
      await step('refund', ({ key }) => agency(`${id}: cancel the flight`, key));
      return 'no hotel';
    }
    const issued = await callAll('tickets', tickets, value.travellers);
    return `${issued.length} tickets, approved by ${answer.data.by}`;
  }, options);
}
