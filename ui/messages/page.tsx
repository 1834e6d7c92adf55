/** The Messages page: the tree of streams, and the messages of the whole log or of one stream. It does not need the feed. */
import { computed } from '@preact/signals';
import { useLayoutEffect, useMemo } from 'preact/hooks';
import { connect, type ListedStream } from '../../client/index.ts';
import { may } from '../access.ts';
import { place } from '../address.ts';
import { own, state } from '../live.ts';
import { fetchInSession, log, nodeUrl } from '../log.ts';
import { SendBox, type Target } from '../overview/sendBox.tsx';
import { format, words, wordsOf } from '../preferences.ts';
import { firstReadableId } from '../state.ts';
import { usePolled } from '../usePolled.ts';
import { linkTo, placeIn } from './address.ts';
import { Browser } from './browser.ts';
import { isJson } from './content.ts';
import { MessageDialog } from './message.tsx';
import { logSource, streamSource, verbatim } from './source.ts';
import { Table, withGaps } from './table.tsx';
import { Progress, Tools } from './tools.tsx';
import { StreamTree } from './tree.tsx';
import { messageWords } from './words.ts';

const fetch = verbatim(fetchInSession);
const streams = connect(nodeUrl, { fetch });

/** The ids of the violations that the nodes have reported in the feed. */
const reported = computed(() => {
  state.messagesVersion.value; // Subscribes to changes of the messages.
  return new Set(state.messages.rows.flatMap(({ id, violation }) => (violation ? id : [])));
});
const sourceOf = (stream: string | null) =>
  stream === null ? logSource(log.session(), (id) => reported.peek().has(id)) : streamSource(streams.session(), stream);

/** A stream that does not exist yet is created as a JSON stream. */
function targetOf(stream: string, listed: ListedStream | undefined): Target {
  const w = wordsOf(messageWords);
  const type = listed?.content_type ?? 'application/json';
  const holdsJson = /^application\/json\s*(;|$)/i.test(type);
  const url = `${nodeUrl}/v1/${linkTo(stream).slice('#messages/'.length)}`;
  return {
    stream,
    title: w.append,
    obstacle: listed?.closed === true && w.closed,
    append: async (text, key, options) => {
      if (holdsJson && !isJson(text)) throw new Error(w.notJson);
      const handle = connect(nodeUrl, { ...options, fetch }).stream(stream);
      const id = Number.parseInt(await handle.append([holdsJson ? text : new TextEncoder().encode(text)], { key }), 10);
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
  const notes = { first: stream === null ? w.logBegins : w.streamBegins, trimmed: w.trimmed };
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
  const listed = usePolled(
    async (signal) => (stream === null ? [] : log.session().listStreams({ prefix: stream, limit: 1, signal })),
    { inputs: [isMissing, found === null, browser.removals.value] },
  ).value?.find((entry) => entry.stream === stream);
  const close = (): void => {
    location.replace(linkTo(stream));
    if (id !== null) browser.jumpTo(id); // This returns the focus to the message's row.
  };
  return (
    <div class="side">
      <section class="panel messages" aria-labelledby="messages">
        <div class="panel-head">
          <h3 id="messages">{stream === null ? w.wholeLog : <bdi>{stream}</bdi>}</h3>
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
        <Tools browser={browser} isStream={stream !== null} />
        {found === null ? (
          <Status browser={browser} stream={stream} />
        ) : (
          <Progress search={browser.search} found={found} total={stream === null ? logLength() : listed?.messages} />
        )}
        {isMissing && <p class="empty">{w.noStream}</p>}
        {error && !isMissing && (
          <p class="warn" role="alert">
            ⚠ {w.readFailed} <span lang="en">({[error.message, error.hint].join(' ').trim()})</span>
          </p>
        )}
        {found === null && <List browser={browser} stream={stream} />}
        {found !== null && found.rows.length > 0 && (
          <Table lines={found.rows} stream={stream} target={browser.target.value} />
        )}
      </section>
      {stream === null ? <SendBox /> : <SendBox target={targetOf(stream, listed)} />}
      {id !== null && <MessageDialog key={id} browser={browser} stream={stream} id={id} onClose={close} />}
    </div>
  );
}

export function MessagesPage() {
  const w = wordsOf(messageWords);
  const { stream, id } = placeIn(place.value);
  return (
    <div class="browse">
      <nav class="panel" aria-label={w.streams}>
        {may('read') && (
          <a class="whole-log" href="#messages" aria-current={stream === null}>
            {w.wholeLog}
          </a>
        )}
        <StreamTree selected={stream} />
      </nav>
      {!may(stream === null ? 'read' : `read=${stream}`) ? (
        <p class="panel empty">{stream === null ? w.chooseStream : w.notReadable}</p>
      ) : (
        <Messages key={stream ?? ''} stream={stream} id={id} />
      )}
    </div>
  );
}
