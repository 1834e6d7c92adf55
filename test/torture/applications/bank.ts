/**
 * A bank. Each teller has its own connection and its own replica of every account, and moves money with `sendAll`. There are few
 * accounts and little money, so transfers often race and often would overdraw. Meanwhile, an auditor sums all accounts.
 */
import { connect, type Log, LogError, type Logic, type Replica } from '../../../client/node.ts';
import type { Violation } from '../../history/history.ts';
import type { Target } from '../../support/loadClient.ts';
import type { SeededRandom } from '../../support/seededRandom.ts';
import { pause, untilTrue } from '../../support/waiting.ts';
import type { SharedClientState } from '../clients.ts';
import { isTrouble, usualMs } from '../libraryUser.ts';
import { readAt, recorded, urlsOf } from './calls.ts';
import { judgeBank } from './checks.ts';
import {
  type Account,
  accounts,
  type BankHistory,
  emptyAccount,
  opening,
  openingBalance,
  type Posting,
  type Sent,
  total,
  withPosting,
} from './records.ts';

/** The timeout for calls that must succeed. It only detects hangs. */
const patienceMs = 120_000;
/** Tellers and the auditor pause this many times longer than plain clients. */
const thinkTimeFactor = 5;

type AccountReplica = Replica<Account, Posting>;

export interface BankCounts {
  readonly transfers: number;
  readonly overdrafts: number;
  readonly audits: number;
  readonly snapshotStarts: number;
}

export class Bank {
  readonly #tellers: number;
  readonly #crowd: SharedClientState;
  readonly #random: SeededRandom;
  readonly #history = {
    sent: [] as Sent[],
    overdrafts: 0,
    states: [] as BankHistory['states'][number][],
    audits: [] as number[],
  };
  #snapshotStarts = 0;
  readonly #logic: Logic<Account, Posting> = {
    initial: emptyAccount,
    reduce: withPosting,
    accepts: ({ balance }, { amount }) => balance + amount >= 0,
    version: '1',
    load: (saved) => {
      this.#snapshotStarts++;
      return saved as Account;
    },
  };

  constructor(tellers: number, crowd: SharedClientState, random: SeededRandom) {
    this.#tellers = tellers;
    this.#crowd = crowd;
    this.#random = random;
  }

  get counts(): BankCounts {
    const { sent, overdrafts, audits } = this.#history;
    const transfers = sent.filter(({ outcome }) => outcome === 'done').length;
    return { transfers, overdrafts, audits: audits.length, snapshotStarts: this.#snapshotStarts };
  }

  async run(): Promise<void> {
    const values = [{ id: opening, amount: openingBalance }];
    await this.#connected('opening', (log) =>
      log.appendAll(accounts.map((stream) => ({ stream, values, keep: true }))),
    );
    await Promise.all([
      this.#connected('auditor', (log, random) => this.#audit(log, random)),
      ...Array.from({ length: this.#tellers }, (_, number) =>
        this.#connected(`teller ${number}`, (log, random) => this.#serve(number, log, random)),
      ),
    ]);
  }

  /** Checks what one node serves after the run. */
  async judgeAt(target: Target): Promise<Violation[]> {
    return judgeBank(this.#history, await readAt<Posting>(target, 'accounts/*'));
  }

  async #connected(label: string, use: (log: Log<string>, random: SeededRandom) => Promise<unknown>): Promise<void> {
    const random = this.#random.fork(label);
    const log = connect(urlsOf(random.shuffle(this.#crowd.targets)), { timeoutMs: patienceMs });
    try {
      await use(log, random);
    } finally {
      await log.close();
    }
  }

  async #serve(teller: number, log: Log<string>, random: SeededRandom): Promise<void> {
    const replicas = await Promise.all(accounts.map((stream) => this.#open(log, stream)));
    let count = 0;
    const transfer = async (
      amount: number,
      timeoutMs: number,
      [from, to] = random.shuffle(replicas),
    ): Promise<void> => {
      const id = `transfer ${teller}-${count++}`;
      const sent = await recorded(this.#crowd.recorder, { kind: 'transfer', id, timeoutMs }, (options) =>
        log.sendAll(
          [
            [from as AccountReplica, { id, amount: -amount }],
            [to as AccountReplica, { id, amount }],
          ],
          options,
        ),
      );
      this.#history.sent.push(sent);
      if (sent.code === 'EVENT_REFUSED') this.#history.overdrafts++;
    };
    while (!this.#crowd.stopping) {
      await transfer(1 + random.int(openingBalance), random.chance(0.3) ? random.pick([100, 500, 2_000]) : usualMs);
      // A new replica starts from a snapshot once its account has one.
      if (random.chance(0.02)) {
        const i = random.int(accounts.length);
        replicas[i]?.close();
        replicas[i] = await this.#open(log, accounts[i] as string);
      }
      await this.#think(random);
    }
    // The faults are over, so even the shortest run has a transfer and a refusal.
    const richestFirst = [...replicas].sort((a, b) => b.state.balance - a.state.balance);
    await transfer(1, usualMs, richestFirst);
    await transfer(total + 1, usualMs);
    for (const [i, stream] of accounts.entries()) {
      const { postings } = (await this.#open(log, stream)).state;
      const hasCaughtUp = (): boolean => (replicas[i] as AccountReplica).state.postings >= postings;
      await untilTrue(`a replica of ${stream} to reach ${postings} postings`, hasCaughtUp, patienceMs);
    }
  }

  /** Starts a replica, and records every state that it shows. */
  async #open(log: Log<string>, stream: string): Promise<AccountReplica> {
    const replica = await log.state(stream, this.#logic);
    const record = (state: Account): void => void this.#history.states.push({ stream, ...state });
    record(replica.state);
    replica.subscribe(record, (error) => this.#crowd.recorder.complain(`a replica of ${stream} failed: ${error}`));
    return replica;
  }

  /** Reads on through all accounts again and again. A complete read ends at a committed state, so its sum must be whole. */
  async #audit(log: Log<string>, random: SeededRandom): Promise<void> {
    let after: string | undefined;
    let sum = 0;
    do {
      try {
        for await (const { offset, value } of log.stream<Posting>('accounts/*').read({ after })) {
          after = offset;
          sum += value.amount;
        }
        this.#history.audits.push(sum);
      } catch (thrown) {
        if (!(thrown instanceof LogError && isTrouble(thrown.code))) throw thrown;
      }
      await this.#think(random);
    } while (!this.#crowd.stopping);
  }

  #think(random: SeededRandom): Promise<void> {
    return pause(random.between(0, 2 * thinkTimeFactor * this.#crowd.thinkMs));
  }
}
