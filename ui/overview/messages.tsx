/**
 * The messages, newest first by Lamport time.
 *
 * The table follows the newest messages until the user scrolls, pauses or opens a message. Then it freezes: no row disappears,
 * new messages are counted, and a button resumes following. Scrolling to the end loads older messages from the log. A search
 * reports which range it covered, and can be extended to the whole log.
 */
import { useEffect } from 'preact/hooks';
import type { MessageView } from '../../actors/observation.ts';
import { place } from '../address.ts';
import { own, state } from '../live.ts';
import { format, words } from '../preferences.ts';
import { sampleOf } from '../rings.ts';
import { type Found, foundMost, type Older, olderMost, withOlder } from './history.ts';
import { opened } from './opened.ts';
import { follow, freeze, frozen, logSearch, Opened, older, search, searchFor } from './reading.ts';
import { isSearch, matching } from './rowWindow.ts';
import { Table } from './table.tsx';

function Tools({ added }: { readonly added: number }) {
  const w = words.value;
  const still = frozen.value;
  return (
    <div class="tools">
      <input
        type="search"
        aria-label={w.search}
        placeholder={w.searchHint}
        value={search.value.text}
        onInput={({ currentTarget }) => {
          searchFor({ ...search.value, text: currentTarget.value });
        }}
      />
      <select
        aria-label={w.only}
        value={search.value.onlyViolations ? 'violations' : 'every'}
        onChange={({ currentTarget }) => {
          searchFor({ ...search.value, onlyViolations: currentTarget.value === 'violations' });
        }}
      >
        <option value="every">{w.every}</option>
        <option value="violations">{w.onlyViolations}</option>
      </select>
      {still === null ? (
        <button type="button" onClick={freeze}>
          {w.pause}
        </button>
      ) : (
        <button type="button" class="primary" onClick={follow}>
          {w.follow}
          {added > still.added && ` (${w.fresh(format.value.short(added - still.added))})`}
        </button>
      )}
    </div>
  );
}

interface SearchedProps {
  /** The rows that were searched on this page. */
  readonly rows: readonly MessageView[];
  readonly matches: number;
  readonly found: Found | null;
}
/** Shows what the search has covered, and offers to extend it. */
function Searched({ rows, matches, found }: SearchedProps) {
  const w = words.value;
  const f = format.value;
  if (found !== null) {
    const what = found.from > found.to ? w.searchBegins : w.searchedLog(f.count(found.from), f.count(found.to));
    const ends = { searching: '', done: '', stopped: '', full: w.searchFull(f.count(foundMost)), failed: w.readFailed };
    return (
      <p class="searched">
        {found.state === 'searching' && '◔ '}
        {what} {w.searchFound(f.count(found.rows.length))} {ends[found.state]}{' '}
        {found.state === 'searching' && (
          <button type="button" class="small" onClick={() => logSearch.stop()}>
            {w.stopSearch}
          </button>
        )}
      </p>
    );
  }
  const lastId = own.value?.view?.status.lastId ?? 0;
  return (
    <p class="searched">
      {w.searchedHere(f.count(rows.length), f.count(rows[0]?.id ?? 0), f.count(rows.at(-1)?.id ?? 0))}{' '}
      {w.searchFound(f.count(matches))}{' '}
      {lastId > rows.length && (
        <button type="button" class="small" onClick={() => void logSearch.search(search.value, lastId)}>
          {w.searchLog(f.count(lastId))}
        </button>
      )}
    </p>
  );
}

function End({ older: { state: reached } }: { readonly older: Older }) {
  const w = words.value;
  const said = {
    idle: '',
    reading: w.readingOlder,
    begun: w.logBegins,
    full: w.olderFull(format.value.count(olderMost)),
    failed: w.readFailed,
  };
  return <p class="searched">{said[reached]}</p>;
}

/** How much of the log the table shows. */
function Shown({ rows }: { readonly rows: readonly MessageView[] }) {
  const w = words.value;
  const f = format.value;
  // A frozen table counts only up to its own newest row.
  const lastId = frozen.value === null ? (own.value?.view?.status.lastId ?? 0) : 0;
  const { rows: count, span, oneOf } = sampleOf(rows, lastId);
  const newestId = rows.reduce((most, { id }) => Math.max(most, id), lastId);
  return (
    <>
      {oneOf > 1
        ? `${w.someOf(f.count(count), f.count(span))} · ${w.sampled(f.ratio(Math.max(1.1, oneOf)))}`
        : w.newestOf(f.count(count), f.count(newestId))}
    </>
  );
}

/** The dialog for the opened message. */
function InFront() {
  const Shown = Opened.value;
  if (opened.value === null || Shown === null) return null;
  return Shown === 'failed' ? <p class="empty">{words.value.pageFailed}</p> : <Shown />;
}

export function Messages() {
  const w = words.value;
  state.messagesVersion.value; // Subscribes, to render again on every change of the ring.
  const wanted = place.value;
  useEffect(() => {
    if (wanted === 'violations') searchFor({ text: '', onlyViolations: true });
  }, [wanted]);
  const { added } = state.messages;
  const back = older.value.value;
  const all = frozen.value === null ? state.messages.rows : withOlder(back.rows, frozen.value.rows);
  const found = logSearch.value.value;
  const rows = found?.rows ?? matching(all, search.value);
  return (
    <section class="panel messages" aria-labelledby="messages">
      <div class="panel-head">
        <h3 id="messages">{w.messages}</h3>
        {all.length > 0 && (
          <p class="sample">
            {!isSearch(search.value) && <Shown rows={all} />}
            {frozen.value !== null && <b class="warn">{isSearch(search.value) ? w.paused : ` · ${w.paused}`}</b>}
          </p>
        )}
        <Tools added={added} />
      </div>
      {all.length === 0 && state.hello.value !== null && (
        <p class="empty">
          {w.noMessages}{' '}
          <button type="button" onClick={() => document.getElementById('message')?.focus()}>
            {w.writeOne}
          </button>
        </p>
      )}
      {all.length > 0 && rows.length === 0 && isSearch(search.value) && <p class="empty">{w.noMatch}</p>}
      {all.length > 0 && isSearch(search.value) && <Searched rows={all} matches={rows.length} found={found} />}
      {rows.length > 0 && <Table rows={rows} />}
      {frozen.value !== null && !isSearch(search.value) && <End older={back} />}
      <InFront />
    </section>
  );
}
