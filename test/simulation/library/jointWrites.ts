/**
 * Many appends in one tick, which the library joins into one write (R81). Some of them are bound to fail, repeat another's key, race
 * for a stream or are aborted. Each must end as it would have alone, however it is retried and whatever it travels with (L15).
 */
import { LogError } from '../../../client/common/errors.ts';
import type { Append } from '../../../client/types.ts';
import { all } from '../../client/outcomes.ts';
import type { AppProcess } from './machine.ts';
import type { Journal } from './promises.ts';

const kinds = ['plain', 'plain', 'plain', 'keyed', 'pair', 'repeat', 'racing', 'stale', 'invalid', 'aborted'] as const;
type Kind = (typeof kinds)[number];

/** The error that the nodes give to each kind of part, if they refuse it. */
const refusals: Partial<Record<Kind, string>> = {
  racing: 'OFFSET_CONFLICT',
  stale: 'OFFSET_CONFLICT',
  invalid: 'PARAMETER_INVALID',
};
const anyRefusal = /^(OFFSET_CONFLICT|PARAMETER_INVALID|KEY_REUSED|STREAM_|HEADER_INVALID|MALFORMED)/;

/** One value, with the outcomes of all calls that were to append it. */
interface Part {
  readonly value: number;
  readonly kind: Kind;
  readonly appends: readonly Append[];
  readonly key: string | undefined;
  readonly outcomes: (string[] | LogError)[];
}

export class JointWrites {
  readonly #journal: Journal;
  readonly #parts: Part[] = [];

  constructor(journal: Journal) {
    this.#journal = journal;
  }

  async produce(process: AppProcess, goesOn: () => boolean): Promise<void> {
    const { host, random } = process;
    for (let round = 0; goesOn(); round++) {
      const timeoutMs = random.pick([300, 2500, 10_000, 10_000]);
      const parts = Array.from({ length: random.pick([2, 8, 30]) }, () => this.#draw(process, round));
      await Promise.all(parts.map((part) => this.#send(process, part, timeoutMs)));
      // Rounds mostly follow at once, so that a fault often finds one in flight.
      await host.sleep(random.pick([0, 0, 0, 400]));
    }
  }

  #draw({ random }: AppProcess, round: number): Part {
    const kind = random.pick(kinds);
    const earlier = this.#parts.slice(-40).filter(({ key }) => key);
    if (kind === 'repeat' && earlier.length > 0) return random.pick(earlier);
    const value = this.#parts.length;
    // A client's appends to one stream wait for each other, so most parts need a stream to themselves.
    const append = { stream: `parts/${random.int(100)}`, values: [value] };
    const appends: Partial<Record<Kind, Append[]>> = {
      pair: [append, { stream: `parts/pairs/${value}`, values: [value] }],
      racing: [{ stream: `parts/race/${round}`, values: [value], expected: '-1' }],
      stale: [append, { stream: 'parts/all', values: [value], expected: '-1' }],
      invalid: [{ stream: 'parts/*', values: [value] }],
    };
    const key = kind === 'keyed' ? `part-${value}` : undefined;
    const part = { value, kind, appends: appends[kind] ?? [append], key, outcomes: [] };
    this.#parts.push(part);
    return part;
  }

  async #send(process: AppProcess, part: Part, timeoutMs: number): Promise<void> {
    const { host, random, log } = process;
    const { kind, key, appends, value } = part;
    const stop = new AbortController();
    const sending = process.call('a joint append', timeoutMs, (options) =>
      log.appendAll(appends, { ...options, ...(key && { key }), ...(kind === 'aborted' && { signal: stop.signal }) }),
    );
    if (kind === 'aborted' && random.chance(0.5)) await host.sleep(random.between(0, 5));
    if (kind === 'aborted') stop.abort();
    const outcome = await sending;
    part.outcomes.push(outcome);
    this.#journal.counts.jointParts++;
    if (outcome instanceof LogError && anyRefusal.test(outcome.code) && outcome.code !== refusals[kind])
      this.#journal.report('L15', `the ${kind} append of ${value} has failed with ${outcome.code}`);
  }

  /** Call it before `produce`, so that a stale append has a stream to conflict with. */
  async prepare({ log }: AppProcess): Promise<void> {
    await log.stream('parts/all').append([-1]);
  }

  async check({ log }: AppProcess): Promise<void> {
    const offsets = new Map<number, string[]>();
    const raced = new Set<string>();
    for (const { stream, offset, value } of await all(log.stream<number>('parts/*').read())) {
      offsets.set(value, [...(offsets.get(value) ?? []), offset]);
      if (raced.has(stream)) this.#journal.report('L15', `two appends have won the race for ${stream}`);
      if (stream.startsWith('parts/race/')) raced.add(stream);
    }
    for (const part of this.#parts) {
      const problem = problemOf(part, offsets.get(part.value) ?? []);
      if (problem) this.#journal.report('L15', `the ${part.kind} append of ${part.value} ${problem}`);
    }
  }
}

function problemOf({ kind, appends, outcomes }: Part, stored: readonly string[]): string | undefined {
  if (stored.length > 0 && stored.length !== appends.length) return `is in the log ${stored.length} times`;
  const isRefused = outcomes.every((outcome) => outcome instanceof LogError && outcome.outcome === 'not_done');
  if (stored.length > 0 && (isRefused || kind === 'stale')) return 'is in the log, although it was not done';
  const wrong = outcomes.find((outcome) => Array.isArray(outcome) && `${outcome}` !== `${stored}`);
  return wrong && `was answered with ${wrong}, but is at ${stored.join() || 'no offset'}`;
}
