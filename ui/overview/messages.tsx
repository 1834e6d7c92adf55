/** The newest messages, as the feed delivers them. Under load that is a sample, so a mark stands for each range that is left out. */
import { useMemo } from 'preact/hooks';
import { hasStreams, own, state } from '../live.ts';
import { linkTo } from '../messages/address.ts';
import { Table, withGaps } from '../messages/table.tsx';
import { format, words } from '../preferences.ts';
import { firstReadableId } from '../state.ts';

export function Messages() {
  const w = words.value;
  const f = format.value;
  const cluster = state.cluster.value;
  const firstId = cluster === null ? 1 : firstReadableId(cluster);
  const lastId = own.value?.view?.status.lastId;
  const lines = useMemo(() => {
    const rows = state.messages.rows.toSorted((a, b) => a.id - b.id);
    if (rows[0] === undefined) return [];
    const link = (id: number, text: string) => (
      <a href={linkTo(null, id)} tabIndex={-1}>
        {text}
      </a>
    );
    const start = firstId > 1 ? w.trimmed : w.logBegins;
    const end = { id: 0, note: rows[0].id > firstId ? link(rows[0].id - 1, w.olderMessages) : start };
    const noteOf = (from: number, to: number) => link(to, w.notShown(f.count(from), f.count(to)));
    const nextId = (rows.at(-1)?.id ?? 0) + 1;
    const newer = lastId !== undefined && lastId >= nextId ? [{ id: nextId - 0.5, note: noteOf(nextId, lastId) }] : [];
    return [end, ...withGaps(rows, noteOf), ...newer];
  }, [state.messagesVersion.value, firstId, lastId, w]);
  return (
    <section class="panel messages" aria-labelledby="messages">
      <div class="panel-head">
        <h3 id="messages">{hasStreams.value ? w.plainMessages : w.messages}</h3>
        <a href="#messages">{w.browse}</a>
      </div>
      {lines.length > 0 && <Table lines={lines} stream={null} />}
      {lines.length === 0 && lastId !== 0 && <p class="empty">{lastId && lastId < firstId ? w.trimmed : w.loading}</p>}
      {lines.length === 0 && lastId === 0 && (
        <p class="empty">
          {w.noMessages}{' '}
          <button type="button" onClick={() => document.getElementById('message')?.focus()}>
            {w.writeOne}
          </button>
        </p>
      )}
    </section>
  );
}
