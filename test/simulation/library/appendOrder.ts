/** Bursts of appends that nobody awaits one by one. Those that succeed must be stored in the order of their calls (L68). */
import { LogError } from '../../../client/common/errors.ts';
import type { AppendOptions } from '../../../client/types.ts';
import { all } from '../../client/outcomes.ts';
import type { AppProcess } from './machine.ts';
import type { Journal } from './promises.ts';

const kinds = ['small', 'small', 'small', 'small', 'several', 'keyed', 'pair', 'session', 'stale', 'plain'] as const;
type Kind = (typeof kinds)[number];

/** An append of this size does not fit on a socket, so it takes another way than the small ones. */
const padding = ' '.repeat(45_000);
const marker = 'in order ';
const numberIn = (text: string): number => Number.parseInt(text.slice(marker.length), 10);

export class AppendOrder {
  readonly #journal: Journal;
  /** For each call, its kind, and its error or the position of its last message. */
  readonly #calls: { readonly kind: Kind; outcome?: string | LogError }[] = [];

  constructor(journal: Journal) {
    this.#journal = journal;
  }

  async produce(process: AppProcess, goesOn: () => boolean): Promise<void> {
    const { host, random } = process;
    while (goesOn()) {
      const count = random.pick([2, 10, 40]);
      const large = random.int(2 * count);
      const timeoutMs = random.pick([2500, 10_000]);
      const calls: Promise<void>[] = [];
      for (let i = 0; i < count; i++) {
        calls.push(this.#call(process, i === large, timeoutMs));
        if (random.chance(0.1)) await host.sleep(random.between(0, 10));
      }
      await Promise.all(calls);
      await host.sleep(random.between(0, 1500));
    }
  }

  async #call(process: AppProcess, isLarge: boolean, timeoutMs: number): Promise<void> {
    const { log, random } = process;
    const kind = random.pick(kinds);
    const number = this.#calls.push({ kind }) - 1;
    const text = `${marker}${number}${isLarge ? padding : ''}`;
    const stream = `ordered/${random.int(2)}`;
    const values = [text];
    const send = async (options: AppendOptions): Promise<string> => {
      if (kind === 'plain') return `${(await log.append(text, options)).id}`;
      if (kind === 'pair') return `${(await log.appendAll([{ stream, values }, { stream: 'ordered/pairs', values }], options))[0]}`; // biome-ignore format: one line
      const own = {
        ...(kind === 'keyed' && { key: `ordered-${number}` }),
        ...(kind === 'stale' && { expected: '-1' }),
      };
      const session = kind === 'session' ? log.session() : log;
      return session.stream(stream).append(kind === 'several' ? [text, text] : values, { ...options, ...own });
    };
    this.#calls[number] = { kind, outcome: await process.call('an unawaited append', timeoutMs, send) };
  }

  async check({ log }: AppProcess): Promise<void> {
    const report = (words: string): void => this.#journal.report('L68', words);
    const plain = (await all(log.read())).filter(({ value }) => value.startsWith(marker));
    const stored = [
      ...(await all(log.stream<string>('ordered/*').read())),
      ...plain.map(({ id, value }) => ({ stream: 'the plain messages', offset: `${id}`, value })),
    ];
    const newest = new Map<string, number>();
    for (const { stream, value } of stored) {
      const number = numberIn(value);
      // An append whose outcome is unknown may arrive at any time.
      if (this.#calls[number]?.outcome instanceof LogError) continue;
      if (number < (newest.get(stream) ?? 0))
        report(`append ${newest.get(stream)} has overtaken ${number} in ${stream}`);
      newest.set(stream, number);
    }
    const byCall = Map.groupBy(stored, ({ value }) => numberIn(value));
    for (const [number, { kind, outcome }] of this.#calls.entries()) {
      const messages = byCall.get(number) ?? [];
      const last = messages.findLast(({ stream }) => stream !== 'ordered/pairs');
      const isWhole = messages.length === (kind === 'several' || kind === 'pair' ? 2 : 1);
      const isTrue =
        outcome instanceof LogError
          ? !last || (isWhole && outcome.outcome !== 'not_done')
          : isWhole && last?.offset === outcome;
      if (!isTrue)
        report(`append ${number} has ended with ${outcome}, but is at [${messages.map(({ offset }) => offset)}]`);
    }
  }
}
