/** A consumer that books payments in ledgers. Some of its handlers first read the ledger, and must see all earlier bookings (L69). */
import type { Append, Consumer, Delivery } from '../../../client/types.ts';
import { all } from '../../client/outcomes.ts';
import type { AppProcess } from './machine.ts';
import type { Journal } from './promises.ts';

export const ledgerGroup = 'ledgers';
const accounts = ['a', 'b', 'c'];
const reads = ['none', 'none', 'stream', 'prefix', 'replica'] as const;

interface Payment {
  readonly number: number;
  readonly read: (typeof reads)[number];
}
interface Booking {
  readonly number: number;
  /** The number of the newest booking that the handler has seen, if it has looked. */
  readonly saw?: number;
}

export class Ledgers {
  readonly #journal: Journal;

  constructor(journal: Journal) {
    this.#journal = journal;
  }

  async produce(process: AppProcess, goesOn: () => boolean): Promise<void> {
    const { log, host, random } = process;
    for (let number = 0; goesOn(); await host.sleep(random.between(0, 2000))) {
      const payments = Array.from({ length: random.pick([1, 3, 8]) }, () => ({ number: ++number, read: random.pick(reads) })); // biome-ignore format: one line
      const stream = log.stream<Payment>(`payments/${random.pick(accounts)}`);
      await process.call('a payment', 5000, (options) => stream.append(payments, options));
    }
  }

  work(process: AppProcess, leaseMs: number): Consumer {
    const settings = { streams: 'payments/*', leaseMs, tries: 0, backoffMs: 100, maxBackoffMs: 1000, concurrency: 2 };
    return process.log.consume<Payment>(ledgerGroup, settings, (payment) => book(process, payment));
  }

  async check({ log }: AppProcess): Promise<void> {
    const payments = await all(log.stream<Payment>('payments/*').read());
    for (const account of accounts) {
      const expected = payments.filter(({ stream }) => stream.endsWith(account)).map(({ value }) => value.number);
      const bookings = (await all(log.stream<Booking>(`ledgers/${account}/*`).read())).map(({ value }) => value);
      if (`${bookings.map(({ number }) => number)}` !== `${expected}`)
        this.#journal.report('L1', `the ledger of ${account} does not have each payment once and in order`);
      for (const [i, { number, saw }] of bookings.entries()) {
        const previous = bookings[i - 1]?.number ?? 0;
        if ((saw ?? previous) !== previous)
          this.#journal.report('L69', `the handler of payment ${number} saw booking ${saw}, and not ${previous}`);
      }
    }
  }
}

async function book({ log }: AppProcess, { stream, value: { number, read } }: Delivery<Payment>): Promise<Append[]> {
  const folder = stream.replace('payments', 'ledgers');
  const ledger = `${folder}/bookings`;
  if (read === 'none') return [{ stream: ledger, values: [{ number }] }];
  let saw = 0;
  if (read === 'replica') {
    const replica = await log.state(ledger, { initial: 0, reduce: (_, booking: Booking) => booking.number });
    saw = replica.state;
    replica.close();
  } else {
    const reading = log.stream<Booking>(read === 'prefix' ? `${folder}/*` : ledger).read();
    const bookings = await all(reading).catch((error) =>
      error.code === 'STREAM_NOT_FOUND' ? [] : Promise.reject(error),
    );
    saw = bookings.at(-1)?.value.number ?? 0;
  }
  return [{ stream: ledger, values: [{ number, saw }] }];
}
