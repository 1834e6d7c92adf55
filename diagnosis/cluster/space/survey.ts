/** The facts about a table that take a pass over its pages. Anyone may call /health, so those of a large table are reused for a while. */

import type { StreamsView } from '../../../actors/facade.ts';
import { rangeBelow } from '../../../database/table/streams/streamMap.ts';
import { type PrefixSize, prefixSizesOf } from './keptPrefixes.ts';

export interface Survey {
  readonly prefixes: readonly PrefixSize[];
  readonly hasUnkeptStreams: boolean;
}

const minReusedRows = 1000;
const reuseSeconds = 5;
const surveys = new WeakMap<StreamsView['table'], Survey & { readonly atSeconds: number }>();

export function surveyOf(table: StreamsView['table'], nowSeconds: number): Survey {
  const known = surveys.get(table);
  if (known && table.size >= minReusedRows && nowSeconds < known.atSeconds + reuseSeconds) return known;
  const survey = {
    prefixes: prefixSizesOf(table),
    hasUnkeptStreams: table.streams.totalsOf(rangeBelow('')).bytes > table.keptBytes,
    atSeconds: nowSeconds,
  };
  surveys.set(table, survey);
  return survey;
}
