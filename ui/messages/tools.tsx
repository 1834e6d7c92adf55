/** The controls above the table: searching, with its progress, and jumping to a message or a time. */
import { useEffect, useState } from 'preact/hooks';
import { place } from '../address.ts';
import { format, wordsOf } from '../preferences.ts';
import type { Browser } from './browser.ts';
import { idIn, soughtIn } from './parseAddress.ts';
import type { Found, Query, Search } from './search.ts';
import { messageWords } from './words.ts';

const everything: Query = { text: '', onlyViolations: false };

export function Tools({ browser, isStream }: { readonly browser: Browser; readonly isStream: boolean }) {
  const w = wordsOf(messageWords);
  const [query, setQuery] = useState(everything);
  const search = (next: Query): void => {
    setQuery(next);
    if (next.text.trim() === '' && !next.onlyViolations) browser.search.clear();
    else void browser.search.start(browser.source, next);
  };
  useEffect(() => {
    if (place.value === 'violations') search({ text: '', onlyViolations: true });
    if (soughtIn(place.value)) search({ text: soughtIn(place.value), onlyViolations: false });
  }, [place.value]);
  const hasSearch = browser.search.found.value !== null;
  useEffect(() => () => void (hasSearch && setQuery(everything)), [hasSearch]);
  const jump = (event: SubmitEvent): void => {
    event.preventDefault();
    const input = (event.currentTarget as HTMLFormElement).elements[0] as HTMLInputElement;
    const id = idIn(input.value);
    input.setCustomValidity(id === null ? w.notANumber : '');
    if (id === null) return void input.reportValidity();
    browser.search.clear();
    browser.jumpTo(id);
  };
  const jumpToTime = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    const input = (event.currentTarget as HTMLFormElement).elements[0] as HTMLInputElement;
    try {
      if (input.value === '') throw new Error(w.notATime);
      const row = await browser.source.since?.(new Date(input.value), AbortSignal.timeout(60_000));
      if (!row) throw new Error(w.nothingSince);
      input.setCustomValidity('');
      browser.search.clear();
      browser.jumpTo(row.id);
    } catch (error) {
      input.setCustomValidity((error as Error).message);
      input.reportValidity();
    }
  };
  const [thisMinute] = useState(() => new Date().toLocaleString('sv').slice(0, 16).replace(' ', 'T')); // Swedish dates are ISO dates.
  const where = isStream ? w.goToOffset : w.goToId;
  return (
    <div class="tools">
      {/* biome-ignore lint/a11y/useSemanticElements: the search element cannot be submitted. */}
      <form
        role="search"
        onSubmit={(event) => {
          event.preventDefault();
          search(query);
        }}
      >
        <input
          type="search"
          aria-label={w.search}
          placeholder={isStream ? w.searchStream : w.searchLog}
          value={query.text}
          onInput={({ currentTarget: { value } }) => (value === '' ? search : setQuery)({ ...query, text: value })}
        />
        {!isStream && (
          <select
            aria-label={w.only}
            value={query.onlyViolations ? 'violations' : 'every'}
            onChange={({ currentTarget }) => search({ ...query, onlyViolations: currentTarget.value === 'violations' })}
          >
            <option value="every">{w.every}</option>
            <option value="violations">{w.onlyViolations}</option>
          </select>
        )}
        <button type="submit">{w.search}</button>
      </form>
      <form onSubmit={jump} noValidate>
        <input aria-label={where} placeholder={where} inputMode="numeric" />
        <button type="submit">{w.go}</button>
      </form>
      {isStream && (
        <form onSubmit={jumpToTime} noValidate>
          <input type="datetime-local" step={1} aria-label={w.goToTime} defaultValue={thisMinute} />
          <button type="submit">{w.goToTime}</button>
        </form>
      )}
    </div>
  );
}

/** `total` is about how many messages there are, if that is known. */
export function Progress({
  search,
  found,
  total,
}: {
  readonly search: Search;
  readonly found: Found;
  readonly total: number | undefined;
}) {
  const w = wordsOf(messageWords);
  const f = format.value;
  const { count, from, to, rows, state } = found;
  const isRunning = state === 'searching';
  return (
    <p class="searched">
      {isRunning && <progress aria-label={w.searching} {...(total && { value: count, max: total })} />}
      <span role="status" class={state === 'failed' ? 'bad' : ''}>
        {w[state]} {found.error && <span lang="en">({found.error})</span>}
      </span>{' '}
      {count > 0 && `${w.searched(f.count(count), f.count(from), f.count(to))} `}
      {w.found(f.count(rows.length))}{' '}
      <button type="button" class="small" onClick={() => (isRunning ? search.stop() : search.clear())}>
        {isRunning ? w.stop : w.clear}
      </button>
    </p>
  );
}
