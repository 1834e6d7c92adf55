/** The serving node's advice about disk space. It shows nothing while there is nothing to do. */
import type { SpaceView } from '../../diagnosis/cluster/space/spaceView.ts';
import { deletedLines, keptLines, type Line, roomLines } from '../../diagnosis/cluster/space/words.ts';
import { call } from '../api.ts';
import { isLive, members, state } from '../live.ts';
import { wordsOf } from '../preferences.ts';
import { usePolled } from '../usePolled.ts';
import { spaceWords } from './spaceWords.ts';

/** The node may have to read its disk for a response, so we ask often only while space is short. */
const pauseMs = ({ room, kept }: SpaceView): number => (room || kept ? 3000 : 30_000);

export function SpaceAdvice() {
  const w = wordsOf(spaceWords);
  const isAnyFull = members.value.some(({ view }) => view?.status.diskFull);
  const { value: space, error } = usePolled<SpaceView>(
    async (signal) => (await call('/cluster/space', { signal })).json(),
    { pauseMs, retryMs: 10_000, inputs: [state.cluster.value?.revision, isAnyFull] },
  );
  if (!space || error || !isLive.value) return null;
  const { full_nodes: full, room, kept, deleted } = space;
  const notices = [
    room && [{ text: full.length > 0 ? w.full(full.join(', ')) : w.nearlyFull }, ...roomLines(room, w)],
    kept && keptLines(kept, w),
    deleted && deletedLines(deleted, w),
  ].filter((lines) => lines !== null);
  if (notices.length === 0) return null;
  return (
    <section class="panel membership" aria-labelledby="space">
      <h3 id="space">{w.title}</h3>
      {notices.map((lines) => (
        <div key={lines[0]?.text} class="waits lines">
          {lines.map(({ text, command }: Line) => (
            <p key={text + command}>
              {text}
              {command && ': '}
              {command && <code>distributed-log {command}</code>}
            </p>
          ))}
        </div>
      ))}
    </section>
  );
}
