/**
 * The leader's side of the archive. It opens a timeline (R60), moves the archive's start (R68), and holds back trims (R64) and the
 * horizon (R142) until the chunks have what those remove. The uploads are the archive actor's job.
 */

import {
  type ArchivedTo,
  type ArchiveState,
  covers,
  newestTimeline,
  type TrimTarget,
  timelineName,
  withStart,
  withTimeline,
} from '../../../../protocol/archive/state.ts';
import type { Index } from '../../../../protocol/epoch.ts';
import { drawId } from '../../../../protocol/formats/identityRecord.ts';
import { startOf } from '../../../../protocol/membership/configuration.ts';
import type { ArchiveReport, ChunkPurpose } from '../../../runtime/archiveEvents.ts';
import { tell } from '../../../runtime/system.ts';
import type { Core } from '../../core.ts';

/** The archive's word that it has the chunks holds for this long, or for as long as a trim keeps relying on it. */
const trustedMs = 10_000;
const repeatMs = 500;

/** What the archive actor has been asked for one purpose, and what it has confirmed. */
interface Inquiry {
  archivedTo: ArchivedTo | null;
  trustedUntil: number;
  /** The target that the archive actor was last notified of, so that it is not notified for every batch. */
  wanted: string | null;
  wantedAt: number;
}
const unasked: Inquiry = { archivedTo: null, trustedUntil: 0, wanted: null, wantedAt: 0 };

export class Archiving {
  readonly #core: Core;
  readonly #inquiries: Record<ChunkPurpose, Inquiry> = { trim: { ...unasked }, horizon: { ...unasked } };
  #horizonTarget: Index = 0;
  #expired: Extract<ArchiveReport, { type: 'archive.expired' }> | null = null;

  constructor(core: Core) {
    this.#core = core;
  }

  note(report: ArchiveReport): void {
    if (report.type === 'archive.expired') this.#expired = report;
    else
      this.#inquiries[report.purpose] = {
        ...unasked,
        archivedTo: report.to,
        trustedUntil: this.#core.clock.now() + trustedMs,
      };
  }

  /** Returns the archive's next state, if it must change. The newest configuration must be committed. */
  next(): ArchiveState | null {
    const { archiveRandom: random, clusterId, configuration } = this.#core;
    if (!random || clusterId === null) return null;
    const { archive, revision } = configuration;
    if (!archive || !this.#core.ownTimeline(archive)) {
      const name = timelineName(clusterId, drawId(() => random.next()).slice(0, 8));
      return withTimeline(archive, { name, start: startOf(configuration) });
    }
    const expired = this.#expired;
    this.#expired = null;
    const isCurrent = expired?.revision === revision && expired.timeline === newestTimeline(archive).name;
    return isCurrent && expired.start.index > archive.start.index ? withStart(archive, expired.start) : null;
  }

  /** Whether the log may start at this target. If not, the archive actor is asked to upload or find its chunks. */
  allows(target: TrimTarget): boolean {
    return this.#confirmedEnd('trim', target) > 0;
  }

  /** How far the horizon may move. If that is not as far as `target`, the archive actor is asked for more (R142). */
  horizonLimit(target: Index): Index {
    // An archive that is always a little behind would never confirm a target that keeps moving.
    if (this.#horizonTarget <= this.#core.configuration.horizon) this.#horizonTarget = target;
    return this.#confirmedEnd('horizon', { index: this.#horizonTarget });
  }

  /** The end of the chunks if they are known to cover the target, or else 0. It is infinite in a log without an archive. */
  #confirmedEnd(purpose: ChunkPurpose, target: TrimTarget): Index {
    const { configuration, scope, clock } = this.#core;
    if (!configuration.archive) return Number.POSITIVE_INFINITY;
    const inquiry = this.#inquiries[purpose];
    const now = clock.now();
    const to = now < inquiry.trustedUntil ? inquiry.archivedTo : null;
    if (to?.timeline === newestTimeline(configuration.archive).name && covers(to, target)) {
      inquiry.trustedUntil = now + trustedMs;
      return to.index;
    }
    const wanted = JSON.stringify(target);
    // An archive actor that has not found its timeline yet drops the request.
    if (wanted === inquiry.wanted && now < inquiry.wantedAt + repeatMs) return 0;
    tell(scope, 'archive', { type: 'chunk.wanted', purpose, target });
    inquiry.wanted = wanted;
    inquiry.wantedAt = now;
    return 0;
  }
}
