/** The Messages page: the tree of streams, and the messages of the log, a prefix or one stream. It works without the feed. */
import { computed } from '@preact/signals';
import { useLayoutEffect, useMemo } from 'preact/hooks';
import { grantFor } from '../../api/covers.ts';
import type { ListedStream } from '../../client/index.ts';
import { may, readablePrefixes } from '../access.ts';
import { place } from '../address.ts';
import { nodeUrl } from '../api.ts';
import { useWorkers, withoutHelpers } from '../consumers/helpers.tsx';
import { hasOnlyStreams, hasStreams, own, state } from '../live.ts';
import { log, write } from '../log.ts';
import { SendBox, type Target } from '../overview/sendBox.tsx';
import { format, words, wordsOf } from '../preferences.ts';
import { firstReadableId } from '../state.ts';
import { isPrefix, linkTo, pathOf } from './address.ts';
import { Browser } from './browser.ts';
import { isJson } from './content.ts';
import { Details, useStream } from './details.tsx';
import { FoundInStreams, FoundNames } from './found.tsx';
import { rootsOf } from './levels.ts';
import { MessageDialog } from './message.tsx';
import { placeIn, soughtIn } from './parseAddress.ts';
import { logSource, type Source } from './source.ts';
import { streamSource } from './streamSource.ts';
import { Table, withGaps } from './table.tsx';
import { Progress, Tools } from './tools.tsx';
import { StreamTree } from './tree.tsx';
import { messageWords } from './words.ts';

/** The ids of the violations that the nodes have reported in the feed. */
const reported = computed(() => {
  state.messagesVersion.value; // Subscribes to changes of the messages.
  return new Set(state.messages.rows.flatMap(({ id, violation }) => (violation ? id : [])));
});
const sourceOf = (stream: string | null): Source =>
  stream === null ? logSource(log.session(), (id) => reported.peek().has(id)) : streamSource(stream);

/** A stream that does not exist yet is created as a JSON stream. */
function targetOf(stream: string, listed: ListedStream | undefined): Target {
  const w = wordsOf(messageWords);
  const type = listed?.content_type ?? 'application/json';
  const holdsJson = /^application\/json\s*(;|$)/i.test(type);
  const url = `${nodeUrl}/v1/stream/${pathOf(stream)}`;
  return {
    stream,
    title: w.append,
    obstacle: listed?.closed === true && w.closed,
    append: async (text, key, { timeoutMs }) => {
      if (holdsJson && !isJson(text)) throw new Error(w.notJson);
      const options = { key, timeoutMs };
      // JSON is sent as it was typed, so that large numbers keep their digits.
      const encoded = `{"appends":[{"stream":${JSON.stringify(stream)},"values":[${text}]}]}`;
      const offset = holdsJson
        ? (await write('POST /v1/append', { encoded, expects: 'offsets' }, options)).offsets[0]
        : await log
            .session()
            .stream(stream)
            .append([new TextEncoder().encode(text)], options);
      const id = Number.parseInt(`${offset}`, 10);
      return { id, lamport: id };
    },
    confirmation: ({ id }) => w.appendedAt(format.value.count(id)),
    request: (text) => [url, type, holdsJson ? `[${text}]` : text],
  };
}

interface ListProps {
  readonly browser: Browser;
  readonly stream: string | null;
}
function List({ browser, stream }: ListProps) {
  const w = { ...words.value, ...wordsOf(messageWords) };
  const f = format.value;
  const page = browser.window.value;
  const notes = { first: stream === null || isPrefix(stream) ? w.logBegins : w.streamBegins, trimmed: w.trimmed };
  const end = page?.start ? notes[page.start] : w.loading;
  const lines = useMemo(() => {
    if (page === null) return [];
    const rows = stream === null ? withGaps(page.rows, (from, to) => w.lost(f.count(from), f.count(to))) : page.rows;
    return [{ id: 0, note: end }, ...rows];
  }, [page, f]);
  if (page === null) return browser.error.value === null ? <p class="empty">{w.loading}</p> : null;
  if (page.rows.length === 0) return <p class="empty">{page.start === 'first' ? w.empty : end}</p>;
  return (
    <Table
      lines={lines}
      stream={stream}
      isPaused={!browser.isFollowing.value}
      target={browser.target.value}
      onRead={() => browser.pause()}
      onApproach={(near) => browser.approach(near)}
    />
  );
}

function Status({ browser, stream }: ListProps) {
  const w = wordsOf(messageWords);
  const f = format.value;
  const [target, cluster] = [browser.target.value, state.cluster.value];
  const isArchived =
    stream === null && cluster?.archive && (browser.window.value?.rows[0]?.id ?? Infinity) < cluster.firstId;
  const isLive = browser.isFollowing.value && browser.error.value === null && browser.window.value !== null;
  return (
    <p class="searched" role="status">
      {isLive && <span class="good">● {w.following}</span>}
      {!browser.isFollowing.value && <b class="warn">{w.paused}</b>}
      {target && target.id !== target.asked && <span>{w.nearest(f.count(target.asked), f.count(target.id))}</span>}
      {isArchived && <span>{w.archived(f.count(cluster.firstId))}</span>}
    </p>
  );
}

/** About how many messages the log has, going by the feed. */
function logLength(): number | undefined {
  const [lastId, cluster] = [own.value?.view?.status.lastId, state.cluster.value];
  if (lastId === undefined || cluster === null) return undefined;
  const [firstId, { rescue }] = [firstReadableId(cluster), cluster];
  return lastId + 1 - firstId - (rescue && rescue.firstId > firstId ? rescue.nextId - rescue.firstId : 0);
}

function titleOf(stream: string | null) {
  const w = wordsOf(messageWords);
  if (stream === null) return hasStreams.value ? words.value.plainMessages : w.wholeLog;
  return stream === '*' ? w.allStreams : <bdi>{stream}</bdi>;
}

function Messages({ stream, id }: ReturnType<typeof placeIn>) {
  const w = wordsOf(messageWords);
  const browser = useMemo(() => new Browser(() => sourceOf(stream)), []);
  useLayoutEffect(() => {
    if (id !== null) browser.jumpTo(id);
  }, [id]);
  useLayoutEffect(() => {
    const leaving = new AbortController();
    void browser.run(leaving.signal, () => document.hidden);
    return () => leaving.abort();
  }, []);
  const [found, error, isFollowing] = [browser.search.found.value, browser.error.value, browser.isFollowing.value];
  const isMissing = error?.code === 'STREAM_NOT_FOUND';
  const listed = useStream(isPrefix(stream) ? null : stream);
  const sought = found?.query.onlyViolations ? '' : found?.query.text.trim();
  // A search within a prefix asks for the streams there, whether or not they are helpers.
  const workers = useWorkers(stream === '*' && found !== null);
  const { rows: matches, toggle } = withoutHelpers(found?.rows ?? [], workers);
  const close = (): void => {
    location.replace(linkTo(stream));
    if (id !== null) browser.jumpTo(id); // This returns the focus to the message's row.
  };
  return (
    <div class="side">
      {sought && (isPrefix(stream) || (stream === null && hasStreams.value)) && (
        <FoundNames key={`names ${sought}`} text={sought} prefixes={[stream?.slice(0, -1) ?? '']} />
      )}
      <section class="panel messages" aria-labelledby="messages">
        <div class="panel-head">
          <h3 id="messages">{titleOf(stream)}</h3>
          {listed && <code class="faint">{listed.content_type}</code>}
          {found === null && (
            <button
              type="button"
              class={isFollowing ? '' : 'primary'}
              onClick={() => (isFollowing ? browser.pause() : browser.follow())}
            >
              {isFollowing ? w.pause : w.follow}
            </button>
          )}
        </div>
        {listed && <Details {...listed} />}
        <Tools browser={browser} isStream={stream !== null} />
        {found === null ? (
          <Status browser={browser} stream={stream} />
        ) : (
          <Progress
            search={browser.search}
            found={{ ...found, rows: matches }}
            total={stream === null ? logLength() : listed?.messages}
          />
        )}
        {toggle}
        {isMissing && <p class="empty">{w.noStream}</p>}
        {error && !isMissing && (
          <p class="warn" role="alert">
            ⚠ {w.readFailed} <span lang="en">({[error.message, error.hint].join(' ').trim()})</span>
          </p>
        )}
        {found === null && <List browser={browser} stream={stream} />}
        {matches.length > 0 && <Table lines={matches} stream={stream} target={browser.target.value} />}
      </section>
      {sought && stream === null && hasStreams.value && <FoundInStreams key={sought} text={sought} />}
      {stream === null ? <SendBox /> : !isPrefix(stream) && <SendBox target={targetOf(stream, listed)} />}
      {id !== null && <MessageDialog key={id} browser={browser} stream={stream} id={id} onClose={close} />}
    </div>
  );
}

export function MessagesPage() {
  const w = wordsOf(messageWords);
  const { stream: named, id } = placeIn(place.value);
  const sought = soughtIn(place.value);
  const stream = named ?? (hasOnlyStreams.value && (sought || !place.value) ? '*' : null);
  const roots = [...(hasOnlyStreams.value ? [] : [null]), ...(hasStreams.value ? ['*'] : [])];
  const mayRead = may(stream === null ? 'read' : grantFor('read', stream));
  return (
    <div class={place.value ? 'browse chosen' : 'browse'}>
      <nav class="panel" aria-label={w.streams}>
        {may('read') &&
          roots.map((root) => (
            <a key={root} class="whole-log" href={linkTo(root)} aria-current={stream === root}>
              {titleOf(root)}
            </a>
          ))}
        <StreamTree selected={stream} />
      </nav>
      {mayRead && <Messages key={stream ?? ''} stream={stream} id={id} />}
      {!mayRead && sought && <FoundNames key={sought} text={sought} prefixes={rootsOf(readablePrefixes.value, '')} />}
      {!mayRead && !sought && <p class="panel empty">{stream === null ? w.chooseStream : w.notReadable}</p>}
    </div>
  );
}
