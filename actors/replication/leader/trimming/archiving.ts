/**
 * The leader's side of the archive. It opens a timeline (R60), moves the archive's start (R68), and holds back trims until the
 * chunks have what they remove (R64). The uploads are the archive actor's job.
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
} from '../../../protocol/archive/state.ts';
import { drawId } from '../../../protocol/formats/identityRecord.ts';
import { formatOfArchives } from '../../../protocol/formats/logFormats.ts';
import { startOf } from '../../../protocol/membership/configuration.ts';
import type { ArchiveReport } from '../../../runtime/archiveEvents.ts';
import { tell } from '../../../runtime/system.ts';
import type { Core } from '../../core.ts';

/** The archive's word that it has the chunks holds for this long, or for as long as a trim keeps relying on it. */
const trustedMs = 10_000;
const repeatMs = 500;

export class Archiving {
  readonly #core: Core;
  #archivedTo: ArchivedTo | null = null;
  #trustedUntil = 0;
  #expired: Extract<ArchiveReport, { type: 'archive.expired' }> | null = null;
  /** The target that the archive actor was last notified of, so that it is not notified for every batch. */
  #wanted: string | null = null;
  #wantedAt = 0;

  constructor(core: Core) {
    this.#core = core;
  }

  note(report: ArchiveReport): void {
    if (report.type === 'archive.expired') this.#expired = report;
    else {
      this.#archivedTo = report.to;
      this.#trustedUntil = this.#core.clock.now() + trustedMs;
      this.#wanted = null;
    }
  }

  /** Returns the archive's next state, if it must change. The newest configuration must be committed. */
  next(): ArchiveState | null {
    const { archiveRandom: random, clusterId, configuration } = this.#core;
    if (!random || clusterId === null || configuration.format < formatOfArchives) return null;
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
    const { configuration, scope, clock } = this.#core;
    if (!configuration.archive) return true;
    const now = clock.now();
    const to = now < this.#trustedUntil ? this.#archivedTo : null;
    if (to?.timeline === newestTimeline(configuration.archive).name && covers(to, target)) {
      this.#trustedUntil = now + trustedMs;
      return true;
    }
    const wanted = JSON.stringify(target);
    // An archive actor that has not found its timeline yet drops the request.
    if (wanted === this.#wanted && now < this.#wantedAt + repeatMs) return false;
    tell(scope, 'archive', { type: 'chunk.wanted', target });
    this.#wanted = wanted;
    this.#wantedAt = now;
    return false;
  }
}
