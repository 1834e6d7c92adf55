/**
 * Watches the consumer groups: their lag over the last ten minutes, their rate, and whether they have stalled. A group is *stalled*
 * if it has had lag for 30 seconds without passing a message, unless it waits for a rate or a hold, or is *busy* with long jobs.
 * Nor is a queue stalled by the waits that its workers have chosen.
 * All of this is in memory, so it starts again with the node.
 */

import type { StreamsFacade, StreamsView } from '../../actors/facade.ts';
import type { GroupHistory, GroupStall } from '../../api/groupStatus.ts';
import { countFailingStreams } from '../../database/reading/groupState.ts';
import { limitCauseOf } from '../../database/reading/limitStatus.ts';
import { rangeFor } from '../../database/reading/reading.ts';
import { isInChosenWait } from '../../database/schema/groupRows.ts';
import type { Group } from '../../database/table/groups/group.ts';

const stallMs = 30_000;
/** A handler may hang while its worker renews the lease. So a busy group stalls too, once other work has waited this long. */
const maxBusyMs = 3_600_000;
const sampleMs = 2_000;
const maxSamples = 300;
const rateSamples = 5;
const sweepEveryMs = 20;
/** To find the oldest waiting message, we read this many of the streams that have had lag longest, and of those that are held. */
const probedStreams = 20;

interface Sample {
  readonly at: number;
  readonly lag: number;
  readonly handled: number;
}
interface Watched {
  readonly samples: Sample[];
  /** The first sample of the present time without progress. */
  still: Sample;
  /** When the group was last seen busy. */
  busyAt: number;
  oldestAt: number;
  probedAt: number;
}

const sampleIndexAt = (at: number): number => Math.floor(at / sampleMs);

export class GroupMonitor {
  readonly #streams: StreamsFacade;
  readonly #watched = new WeakMap<Group, Watched>();
  #nextSweep: NodeJS.Timeout | undefined;

  constructor(streams: StreamsFacade) {
    this.#streams = streams;
  }

  /** Call this once a second. */
  pulse(): void {
    this.stalls();
    if (!this.#nextSweep) this.#sweep();
  }
  stop(): void {
    clearTimeout(this.#nextSweep);
  }

  /** The leader sweeps its own draft. This node sweeps too, so that it knows each tenant's lag, and can lead without a delay (R76). */
  #sweep(): void {
    const view = this.#streams.view();
    const [group] = view.kind === 'view' ? view.table.groups.shortlists.get('unswept') : [];
    group?.sweep();
    this.#nextSweep = group && setTimeout(() => this.#sweep(), sweepEveryMs).unref();
  }

  /** Samples all groups, and returns those that have stalled. */
  stalls(): (GroupStall & { readonly group: string })[] {
    const view = this.#streams.view();
    if (view.kind !== 'view') return [];
    return view.table.groups.all.flatMap((group) => {
      const stall = this.stallOf(view, group);
      return stall ? { group: group.row.name, ...stall } : [];
    });
  }

  stallOf(view: StreamsView, group: Group): GroupStall | undefined {
    const { still, busyAt, oldestAt } = this.#sample(view, group);
    const now = view.wallClock.now();
    if (now - Math.max(still.at, busyAt) < stallMs) return undefined;
    const secondsSince = (at: number): number => Math.floor((now - at) / 1000);
    return {
      seconds: secondsSince(still.at),
      oldest_seconds: secondsSince(Math.min(oldestAt, still.at)),
      cause: causeOf(group),
    };
  }

  historyOf(view: StreamsView, group: Group): GroupHistory {
    const { samples } = this.#sample(view, group);
    const last = samples.at(-1) as Sample;
    const first = samples[0] as Sample;
    const base = samples.at(-1 - rateSamples) ?? first;
    const lags = Array<number | null>(sampleIndexAt(last.at) - sampleIndexAt(first.at) + 1).fill(null);
    for (const { at, lag } of samples) lags[sampleIndexAt(at) - sampleIndexAt(first.at)] = lag;
    const perSecond = ((last.handled - base.handled) * 1000) / Math.max(1000, last.at - base.at);
    return { per_second: Math.round(perSecond * 10) / 10, step_ms: sampleMs, lags };
  }

  #sample(view: StreamsView, group: Group): Watched {
    const at = view.wallClock.now();
    const sample = { at, lag: group.lag, handled: group.handled };
    const watched = this.#watched.getOrInsertComputed(group, () => ({
      samples: [],
      still: sample,
      busyAt: at,
      oldestAt: at,
      probedAt: at,
    }));
    const { samples, still } = watched;
    while (sampleIndexAt(samples.at(-1)?.at ?? -1) >= sampleIndexAt(at)) samples.pop();
    samples.push(sample);
    while (sampleIndexAt((samples[0] as Sample).at) <= sampleIndexAt(at) - maxSamples) samples.shift();
    // A group that waits for its concurrency has leases, and those may well be stuck.
    const isPaced = /rate|hold|pause/.test(limitCauseOf(group, view.streamClock()) ?? '');
    if (isPaced || hasOnlyChosenWaits(group) || sample.lag === 0 || still.lag === 0 || sample.handled !== still.handled)
      Object.assign(watched, { still: sample, oldestAt: at, probedAt: at });
    else if (isBusy(group) && (group.readyCount === 0 || at - still.at < maxBusyMs)) watched.busyAt = at;
    // Probing starts early, so that the age is known when the stall is reported.
    if (at - watched.probedAt >= stallMs / 2) {
      watched.probedAt = at;
      void this.#oldestIn(view, group).then((oldestAt) => {
        if (watched.still === still) watched.oldestAt = oldestAt;
      });
    }
    return watched;
  }

  /** Messages that are only in the archive are not fetched, so the time of a later one may stand in for them. */
  async #oldestIn({ table, localStart }: StreamsView, group: Group): Promise<number> {
    const ids = [group.lags, group.held].flatMap((streams) => [...streams.keys()].slice(0, probedStreams));
    let oldestAt = Number.POSITIVE_INFINITY;
    for (const id of new Set(ids)) {
      const row = table.get(id);
      const position = group.positionIn(id);
      const { offset, count } = position;
      if (!row || row.count === count || isInChosenWait(position)) continue;
      const range = rangeFor(row, offset, localStart, 1);
      const chunks = range.after < range.tail ? await this.#streams.read(range) : [];
      const next =
        'kind' in chunks ? undefined : chunks.find(({ earlier, messages }) => earlier + messages.length > count);
      oldestAt = Math.min(oldestAt, next?.time || row.time || oldestAt);
    }
    return oldestAt;
  }
}

const hasOnlyChosenWaits = ({ chosenWaits, laggingStreams }: Group): boolean =>
  chosenWaits > 0 && chosenWaits >= laggingStreams;

/** A lease runs out unless its worker renews it. So while nothing keeps failing, a long one only means a long job. */
const isBusy = (group: Group): boolean => group.leased > 0 && countFailingStreams(group) === 0;

function causeOf(group: Group): GroupStall['cause'] {
  const { row, leased, readyCount } = group;
  const backingOff = group.backingOff - group.chosenWaits;
  if (row.isPaused) return 'paused';
  if (leased > 0) return backingOff > 0 ? 'backing_off' : 'leased';
  return readyCount > 0 ? 'unclaimed' : backingOff > 0 ? 'backing_off' : 'paused';
}
