/**
 * Formats metrics in the text exposition formats of Prometheus (0.0.4) and OpenMetrics (1.0). Pure.
 *
 * - Each family appears once, with all its samples directly after its HELP and TYPE lines.
 * - Label cardinality is bounded: the values are routes, status classes, configured peers, roles and up to 3,600 consumer groups.
 */
import type { Histogram } from '../../protocol/histogram.ts';

export type Labels = Readonly<Record<string, string | number>>;

export interface Sample {
  readonly labels?: Labels;
  readonly value: number;
}

interface HistogramSample {
  readonly labels?: Labels;
  readonly histogram: Histogram;
}

/** `name` does not include the `_total` suffix of a counter. */
export type Family = { readonly name: string; readonly help: string } & (
  | { readonly type: 'counter' | 'gauge'; readonly samples: readonly Sample[] }
  | { readonly type: 'histogram'; readonly histograms: readonly HistogramSample[] }
);

/** One value without labels, none for null, or a sample for each set of labels. */
type Values = number | boolean | null | readonly Sample[];

function family(type: 'counter' | 'gauge', name: string, help: string, values: Values): Family {
  const samples = typeof values === 'object' ? (values ?? []) : [{ value: Number(values) }];
  return { type, name, help, samples };
}
export const gauge = (name: string, help: string, values: Values): Family => family('gauge', name, help, values);
export const counter = (name: string, help: string, values: Values): Family => family('counter', name, help, values);

export function histogram(name: string, help: string, histograms: readonly HistogramSample[]): Family {
  return { type: 'histogram', name, help, histograms };
}

/** The `process_…` names are standard across Prometheus clients. All other names get our prefix. */
const prefixed = (name: string): string => (name.startsWith('process_') ? name : `dlog_${name}`);

export function exposition(families: readonly Family[], openMetrics: boolean): string {
  let text = '';
  const seen = new Set<string>();
  for (const family of families) {
    const name = prefixed(family.name.replace(/[^a-zA-Z0-9_]/g, '_'));
    if (seen.has(name)) continue;
    seen.add(name);
    const series = family.type === 'counter' ? `${name}_total` : name;
    const described = openMetrics ? name : series; // OpenMetrics describes the family, and 0.0.4 the series.
    text += `# HELP ${described} ${escaped(family.help)}\n# TYPE ${described} ${family.type}\n`;
    if (family.type === 'histogram') {
      for (const { labels, histogram } of family.histograms) text += histogramOf(series, labels ?? {}, histogram);
    } else {
      for (const { labels, value } of family.samples) text += `${series}${labelsOf(labels)} ${numberOf(value)}\n`;
    }
  }
  return openMetrics ? `${text}# EOF\n` : text;
}

function histogramOf(name: string, labels: Labels, { boundsSeconds, counts, sumSeconds }: Histogram): string {
  let text = '';
  for (const [place, bound] of boundsSeconds.entries()) {
    // Whole bounds are written as floats ("1.0"), the only spelling that both formats share.
    const le = Number.isInteger(bound) ? `${bound}.0` : numberOf(bound);
    text += `${name}_bucket${labelsOf({ ...labels, le })} ${numberOf(counts[place] ?? 0)}\n`;
  }
  text += `${name}_sum${labelsOf(labels)} ${numberOf(sumSeconds)}\n`;
  return `${text}${name}_count${labelsOf(labels)} ${numberOf(counts.at(-1) ?? 0)}\n`;
}

function labelsOf(labels: Labels | undefined): string {
  const pairs = Object.entries(labels ?? {}).map(([name, value]) => `${name}="${escaped(String(value), true)}"`);
  return pairs.length === 0 ? '' : `{${pairs.join(',')}}`;
}

const numberOf = (value: number): string =>
  value === Number.POSITIVE_INFINITY ? '+Inf' : value === Number.NEGATIVE_INFINITY ? '-Inf' : String(value);

function escaped(text: string, quoted = false): string {
  const plain = text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n');
  return quoted ? plain.replaceAll('"', '\\"') : plain;
}
