/** What the disks keep, and what the archive holds. Only the leader trims and uploads, so only it knows whether those work. */
import type { ClusterStatus } from '../../actors/status.ts';
import { isLive, members } from '../live.ts';
import { format, wordsOf } from '../preferences.ts';
import { spaceWords } from './spaceWords.ts';
import { clusterWords } from './words.ts';

export function Retention({ firstId, keep, archive, nodes }: ClusterStatus) {
  const [w, f] = [wordsOf(clusterWords), format.value];
  const leading = isLive.value ? members.value.filter(({ standing }) => standing === 'leading') : [];
  const leader = leading.length === 1 ? leading[0]?.view?.status : undefined;
  const { archive: uploads, blockedTrim: blocked } = leader ?? {};
  const withoutUrl = members.value.filter(
    ({ standing, view }) => standing !== 'unheard' && view && !view.status.archive,
  );
  const sizes = nodes.flatMap(({ isUp, space }) => (isUp && space ? space.log : []));
  return (
    <div class="charts membership">
      <section class="panel" aria-labelledby="retention">
        <h3 id="retention">{w.retention}</h3>
        <p>{w.kept(keep.seconds ? f.span(keep.seconds * 1000) : '', keep.bytes ? f.size(keep.bytes) : '')}</p>
        <p>
          {w.begins(f.count(firstId))} {sizes.length > 0 && w.takes(f.size(Math.max(...sizes)))}
        </p>
        {blocked?.cause === 'noRoom' && <p class="waits">{wordsOf(spaceWords).noRoom(blocked.neededBytes ?? 0)}</p>}
        {blocked?.cause === 'smallLog' && <p class="waits">{w.blocked.smallLog}</p>}
        {archive && leader && (!uploads || uploads.error) && <p class="waits">{w.blocked.archive}</p>}
        {!leader && <p class="faint">{w.noLeaderReport}</p>}
        <p class="faint">
          {w.toLimit}: <code>distributed-log retention --days N --gb N</code>
        </p>
      </section>
      <section class="panel" aria-labelledby="archive">
        <h3 id="archive">{w.archive}</h3>
        {!archive && <p>{members.value.some(({ view }) => view?.status.archive) ? w.notBegun : w.noArchive}</p>}
        {archive && (
          <p>{w.archived(f.count(archive.firstId), archive.seconds ? f.span(archive.seconds * 1000) : '')}</p>
        )}
        {archive && uploads?.lagSeconds != null && (
          <p>{w.uploaded(archive.timeline, uploads.lagSeconds ? f.span(uploads.lagSeconds * 1000) : '')}</p>
        )}
        {uploads?.error && <p class="waits">{w.uploadFailed(uploads.error.message)}</p>}
        {archive && withoutUrl.length > 0 && (
          <p class="waits">{w.withoutUrl(withoutUrl.map(({ node }) => node).join(', '))}</p>
        )}
      </section>
    </div>
  );
}
