/**
 * Formats numbers, times and durations for the user's language. Formatters are slow to create, so each is created lazily,
 * once per language.
 */
import type { Language } from './words.ts';

export interface Formats {
  count(value: number): string;
  /** About four characters at most: 1.2 k, 34 M. */
  short(value: number): string;
  /** Formats milliseconds with about two significant digits: 0.42 ms, 12 ms, 1.3 s. */
  duration(ms: number): string;
  /** Formats a longer time in seconds, minutes, hours or days. */
  span(ms: number): string;
  clock(wallMs: number): string;
  clockMs(wallMs: number): string;
  /** The time with its date, unless that is today's. */
  moment(wallMs: number): string;
  share(part: number): string;
  /** The N in "1 of N", with one decimal place below 10. */
  ratio(value: number): string;
  /** Formats bytes in decimal units: 512 B, 1.5 kB, 34 MB. */
  size(bytes: number): string;
}

type Format = (value: number) => string;
/** Creates the formatter on first use. Creating all of them at once would delay the first paint by 50 ms. */
function when(make: () => { format(value: number): string }): Format {
  let made: ReturnType<typeof make> | undefined;
  return (value) => {
    made ??= make();
    return made.format(value);
  };
}

function formatsOf(language: Language): Formats {
  const number = (options: Intl.NumberFormatOptions): Format => when(() => new Intl.NumberFormat(language, options));
  const unit =
    (symbol: string, digits: Format): Format =>
    (value) =>
      `${digits(value)} ${symbol}`;
  const time = (options: Intl.DateTimeFormatOptions): Format =>
    when(
      () =>
        new Intl.DateTimeFormat(language, {
          hour: '2-digit',
          minute: '2-digit',
          second: '2-digit',
          hourCycle: 'h23',
          ...options,
        }),
    );
  // Spanish does not group four-digit numbers by default, which looks like a mistake in a column.
  const count = number({ maximumFractionDigits: 0, useGrouping: 'always' });
  const tenths = number({ maximumFractionDigits: 1 });
  const fine = unit('ms', number({ maximumFractionDigits: 2 }));
  const medium = unit('ms', tenths);
  const coarse = unit('ms', count);
  const seconds = unit('s', tenths);
  const wholeSeconds = unit('s', count);
  const minutes = unit('min', count);
  const hours = unit('h', tenths);
  const days = number({ style: 'unit', unit: 'day', maximumFractionDigits: 1 });
  const [clock, dated] = [time({}), time({ year: '2-digit', month: 'numeric', day: 'numeric' })];
  return {
    count,
    short: number({ notation: 'compact', maximumSignificantDigits: 3 }),
    duration: (ms) => {
      if (ms < 1) return fine(ms);
      if (ms < 10) return medium(ms);
      return ms < 1000 ? coarse(ms) : seconds(ms / 1000);
    },
    span: (ms) => {
      const s = Math.max(0, ms) / 1000;
      if (s < 10) return seconds(s);
      if (s < 120) return wholeSeconds(s);
      if (s < 7200) return minutes(s / 60);
      return s < 172_800 ? hours(s / 3600) : days(s / 86_400);
    },
    clock,
    moment: (ms) => (new Date(ms).toDateString() === new Date().toDateString() ? clock : dated)(ms),
    clockMs: time({ fractionalSecondDigits: 3 }),
    share: number({ style: 'percent', maximumFractionDigits: 0 }),
    ratio: (value) => (value < 10 ? tenths(value) : count(value)),
    size: (bytes) => {
      const power = [1e3, 1e6, 1e9, 1e12].filter((step) => bytes >= step).length;
      return `${tenths(bytes / 1000 ** power)} ${['B', 'kB', 'MB', 'GB', 'TB'][power]}`;
    },
  };
}

const made = new Map<Language, Formats>();
export function formats(language: Language): Formats {
  const known = made.get(language) ?? formatsOf(language);
  made.set(language, known);
  return known;
}
