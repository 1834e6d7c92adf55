/** How much of the serving node's log is live, and its advice about disk space. */
import type { SpaceView } from '../../api/spaceShapes.ts';
import {
  deletedLines,
  holdText,
  keptLines,
  type Line,
  letterLines,
  roomLines,
} from '../../diagnosis/cluster/space/words.ts';
import { call } from '../api.ts';
import { isLive, members, state } from '../live.ts';
import { wordsOf } from '../preferences.ts';
import { type Polled, usePolled } from '../usePolled.ts';
import { spaceWords } from './spaceWords.ts';

/** The node may have to read its disk for a response, so we ask often only while space is short or the sizes can fall. */
const pauseMs = ({ room, kept, compaction }: SpaceView): number =>
  room || kept || compaction?.reclaimable_bytes ? 3000 : 30_000;

const Sentence = ({ text, command }: Line) => (
  <p>
    {text}
    {command && ': '}
    {command && <code>distributed-log {command}</code>}
  </p>
);

export function useSpace(): Polled<SpaceView> {
  const isAnyFull = members.value.some(({ view }) => view?.status.diskFull);
  return usePolled<SpaceView>((signal) => call('GET /cluster/space', { signal, timeoutMs: 60_000 }), {
    pauseMs,
    retryMs: 10_000,
    inputs: [state.cluster.value?.revision, isAnyFull],
  });
}

export function SpaceAdvice({ value: space, error }: Polled<SpaceView>) {
  const w = wordsOf(spaceWords);
  if (!space || error || !isLive.value) return null;
  const { full_nodes: full, room, kept, deleted, compaction } = space;
  const notices = [
    room && [{ text: full.length > 0 ? w.full(full.join(', ')) : w.nearlyFull }, ...roomLines(room, w)],
    space.finished_letters ? letterLines(space.finished_letters, w) : null,
    kept && keptLines(kept, w),
    deleted && deletedLines(deleted, w),
  ].filter((lines) => lines !== null);
  if (notices.length === 0 && !compaction) return null;
  return (
    <section class="panel membership" aria-labelledby="space">
      <h3 id="space">{w.title}</h3>
      {compaction && (
        <>
          {compaction.live_bytes !== undefined && (
            <p>{w.holding(w.sizes(compaction.live_bytes, compaction.reclaimable_bytes ?? 0))}</p>
          )}
          {compaction.held_back ? (
            <Sentence text={holdText(compaction.held_back, w)} />
          ) : (
            <p class="faint">{w.compacts}</p>
          )}
        </>
      )}
      {notices.map((lines) => (
        <div key={lines[0]?.text} class="waits lines">
          {lines.map((line: Line) => (
            <Sentence key={line.text + line.command} {...line} />
          ))}
        </div>
      ))}
    </section>
  );
}
