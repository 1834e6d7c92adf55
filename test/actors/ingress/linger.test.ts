/** Linger (adaptive batching) with several kinds of clients, against a leader that commits one batch at a time. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { e1, IngressWorld } from '../../support/ingressWorld.ts';
import { SeededRandom } from '../../support/seededRandom.ts';

const Calls = suite('ingress: linger');

class Office {
  readonly desk = new IngressWorld();
  /** The size of each batch. */
  readonly sizes: number[] = [];
  /** How long each write was held. */
  readonly heldMs: number[] = [];
  readonly #askedAt: number[] = [];
  readonly #commitMs: number;
  #waiting: number[] = [];
  #isBusy = false;
  #heard = 0;
  /** All clients share one process, which is busy until this time. */
  #freeAt = 0;
  /** The number of clients that stop after their next response. */
  leaving = 0;

  constructor(commitMs = 1) {
    this.#commitMs = commitMs;
    this.desk.lead(1, e1);
  }

  write(settle = (): void => {}, bytes = 100): void {
    this.#askedAt.push(this.desk.clock.now());
    this.desk.receive({
      type: 'write.requested',
      request: { contents: [Buffer.alloc(bytes)], timeoutMs: 1000 },
      settle,
    });
  }
  /** Starts closed-loop clients. Each spends `workMs` on a response and then writes again. */
  loops(clients: number, { workMs = 0.02, bytes = 100 } = {}): this {
    const { clock } = this.desk;
    const again = (): void => {
      if (this.leaving-- > 0) return;
      this.#freeAt = Math.max(this.#freeAt, clock.now()) + workMs;
      clock.setTimeout(() => this.write(again, bytes), this.#freeAt - clock.now());
    };
    for (let i = 0; i < clients; i++) again();
    return this;
  }

  run(ms: number): this {
    const { clock } = this.desk;
    for (const end = clock.now() + ms; clock.now() < end;) {
      this.desk.advance(Math.min(end, clock.nextAt) - clock.now());
      this.#lead();
    }
    return this;
  }
  get partHeld(): number {
    return this.heldMs.filter((ms) => ms > 0).length / this.heldMs.length;
  }

  #lead(): void {
    const { clock, ear } = this.desk;
    for (const { event } of ear.told.slice(this.#heard)) {
      if (event.type !== 'write.submitted') continue;
      for (const _ of (event as unknown as { writes: unknown[] }).writes)
        this.#waiting.push(this.heldMs.push(clock.now() - this.#askedAt[this.heldMs.length]!));
    }
    this.#heard = ear.told.length;
    if (this.#isBusy || this.#waiting.length === 0) return;
    const results = this.#waiting.map((n) => ({ n, firstId: n, firstLamport: n, earlier: null }));
    this.#waiting = [];
    this.#isBusy = true;
    this.sizes.push(results.length);
    clock.setTimeout(() => {
      this.#isBusy = false;
      this.desk.receive({ type: 'write.done', answer: { kind: 'forwardOk', results } });
    }, this.#commitMs);
  }
}

const lastSizes = ({ sizes }: Office): number[] => [...new Set(sizes.slice(-10))];

Calls('gathers closed-loop clients into one batch, on both fast and slow disks', () => {
  for (const clients of [2, 16, 64])
    for (const commitMs of [1, 4])
      assert.equal(lastSizes(new Office(commitMs).loops(clients).run(150 * commitMs)), [clients]);
});

Calls('waits only once for a client that has left, and includes new clients', () => {
  const office = new Office().loops(16).run(100);
  const before = office.heldMs.length;
  office.leaving = 1;
  assert.equal(lastSizes(office.run(50)), [15]);
  const long = office.heldMs.slice(before).filter((ms) => ms > 1);
  assert.is(long.length, 15);
  assert.ok(Math.max(...long) < 2.01);
  assert.equal(lastSizes(office.loops(5).run(50)), [20]);
});

Calls('waits for only some of the clients when there are very many', () => {
  const office = new Office(2).loops(400, { workMs: 0.005 }).run(100);
  assert.ok(office.partHeld > 0.1);
  assert.ok(Math.max(...lastSizes(office)) < 400);
});

Calls('does not delay a single client, large writes, or writes whose commits are slow', () => {
  assert.is(new Office().loops(1).run(100).partHeld, 0);
  assert.is(new Office().loops(8, { bytes: 10_000 }).run(100).partHeld, 0);
  assert.is(new Office(30).loops(8).run(3000).partHeld, 0);
});

Calls('resets after a pause', () => {
  const office = new Office().loops(16).run(100);
  office.leaving = 16;
  office.run(20).write();
  assert.is(office.run(5).heldMs.at(-1), 0);
});

Calls('backs off when the clients take longer than a commit to write again', () => {
  const { partHeld } = new Office(0.3).loops(4, { workMs: 0.35 }).run(2000);
  assert.ok(partHeld < 0.02, `${partHeld}`);
});

Calls('backs off when the clients write at their own pace', () => {
  for (const inMs of [0.5, 2, 10]) {
    const random = new SeededRandom(`pace ${inMs}`);
    const office = new Office();
    for (let i = 0; i < 4000 * inMs; i++) office.run(-Math.log(1 - random.next()) / inMs).write();
    assert.ok(office.partHeld < 0.03, `${office.partHeld} of ${inMs} a millisecond`);
  }
});

Calls.run();
