/**
 * The dashboard's shared state and feed, and the values that pages derive from them.
 *
 * Feed messages are applied in one batch per animation frame. A hidden page gets no frames, so it applies them as they arrive.
 */

import { batch, computed, effect, signal, untracked } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { ToClient, Want } from '../api/live/protocol.ts';
import { checkSession, mount } from './access.ts';
import { route } from './address.ts';
import { announcements, leaderSentence, type Picture, pictureOf } from './announce.ts';
import { basePath } from './basePath.ts';
import { disagreement, type Facts, leaderByOthers, leaderlessSince, leaderOf, membersOf } from './cluster.ts';
import { Feed, type FeedSocket, type SocketListener } from './feed.ts';
import { healthOf } from './health.ts';
import { words } from './preferences.ts';
import { breakMs, LiveState } from './state.ts';
import { notePartMissing } from './usePolled.ts';
// These imports keep the shell in one chunk, which compresses better.
import './messages/address.ts';
import './messages/rowWindow.ts';
import './overview/sparkline.ts';
import './pagesStyle.ts';
import './standing.tsx';

export const state = new LiveState();

type Wish = Omit<Want, 'type' | 'messages'>;
/** The default subscription, for the overview and for pages that are still loading. */
const defaultSubscription: Wish = { trace: false, actors: false, oneOf: 1, everyMs: 200 };
const wish = signal(defaultSubscription);
const isHidden = signal(document.hidden);
const showsMessages = computed(() => route.value === 'overview' && !isHidden.value);

const facts = computed<Facts>(() => ({
  self: state.hello.value?.node ?? 0,
  voters: state.hello.value?.voters ?? [],
  nodes: state.nodes.value,
  asOfMs: state.heardAtMs.value,
  sinceMs: state.heardSinceMs.value,
}));
export const members = computed(() => membersOf(facts.value));
export const own = computed(() => members.value.find(({ node }) => node === facts.value.self));
/** The leader according to the serving node: null if it knows none, undefined if it has not reported yet. */
export const leader = computed(() => leaderOf(members.value, facts.value.self));
/** The leader according to another node, if the serving node knows none. */
const otherWord = computed(() => (leader.value === null ? leaderByOthers(members.value, facts.value.self) : undefined));
export const knownLeader = computed(() => leader.value ?? otherWord.value?.leader ?? null);
export const hasStreams = computed(() => state.application.value.streams > 0);
/** The log has named streams, and has never had a plain message. */
export const hasOnlyStreams = computed(() => hasStreams.value && own.value?.view?.status.lastId === 0);
export const isLive = computed(() => state.connection.value.kind === 'live');
/** The time at which the displayed data was valid: now or, if the feed is down, when it last delivered. */
export const asOfMs = computed(() => (isLive.value ? state.now.value : state.heardAtMs.value));
/** The same time by the node's clock. */
export const asOfNodeMs = computed(() => asOfMs.value + state.clockOffsetMs.value);

/**
 * Sets the tab's title, to tell nodes apart. The leader's star appears only while we get updates, which a hidden page does not.
 */
effect(() => {
  const node = state.hello.value?.node;
  const isLeader = leader.value === node && isLive.value && !isHidden.value;
  if (node !== undefined) document.title = `${isLeader ? '★ ' : ''}${node} · distributed-log`;
});

/** Tracks since when a condition has held, by the page's clock. The value is null while it does not hold. */
function sinceWhen(isSo: () => boolean): { readonly value: number | null } {
  const since = signal<number | null>(null);
  effect(() => {
    const so = isSo();
    if (so !== (since.peek() !== null)) since.value = so ? Date.now() : null;
  });
  return since;
}
/** How long the serving node has been without a leader. Null if it has one, or has not reported yet. */
const leaderlessMs = computed(() => {
  const view = own.value?.view;
  const since = view ? leaderlessSince(state.events.value.get(view.node) ?? [], view) : null;
  return since === null ? null : Math.max(0, asOfNodeMs.value - since);
});
const splitSinceMs = sinceWhen(() => disagreement(members.value).length > 0);
/** Views lag slightly, so an ordinary leader change looks like a disagreement for up to this long. */
const disagreementMs = 1000;
/** Only later views prove that it lasts: the last view of a stopped leader keeps saying that it leads. */
const split = computed(() => {
  const since = splitSinceMs.value;
  return since === null ? [] : disagreement(members.value, since + disagreementMs);
});

export const health = computed(() =>
  healthOf({
    self: facts.value.self,
    members: members.value,
    cluster: state.cluster.value,
    split: split.value,
    application: state.application.value,
    leaderlessMs: leaderlessMs.value ?? 0,
    heardAtMs: state.heardAtMs.value,
    listenedMs: isLive.value ? state.heardAtMs.value - state.heardSinceMs.value : null,
  }),
);
export const troubledSinceMs = sinceWhen(() => !['healthy', 'attention', 'waiting'].includes(health.value.kind));

/** Whether the overview has found troubles that the feed does not report (overview/findings.tsx). */
export const hasFindings = signal(false);

/** Whether a node is unfit, or the clocks disagree. Only then does the first page load fitness/parts.tsx. */
export const hasFitnessNotes = computed(
  () => members.value.some(({ fitness }) => fitness.state !== 'fit') || !!own.value?.view?.status.clocksApartMs,
);

/** Sets the feed's subscription while the component is mounted, and restores the default afterwards. */
export function useSubscription(wanted: Partial<Wish>): void {
  const { trace = false, actors = false, oneOf = 1, everyMs = 100 } = wanted;
  useEffect(() => {
    wish.value = { trace, actors, oneOf, everyMs };
    return () => {
      wish.value = defaultSubscription;
    };
  }, [trace, actors, oneOf, everyMs]);
}

// ---------------------------------------------------------------------------------------------------- the live region

/** The text of the ARIA live region, newest sentence last. It changes at most once a second. */
export const spoken = signal('');
function speakChanges(): void {
  let before: Picture | undefined;
  let waiting: string[] = [];
  effect(() => {
    if (state.hello.value === null) return;
    const after = pictureOf(state.connection.value, members.value, leader.value, before);
    if (before !== undefined && after.leader !== before.leader) {
      // Withdraw what was said about the previous leader.
      waiting = waiting.filter((said) => said !== leaderSentence(before?.leader, words.peek()));
      spoken.value = '';
    }
    if (before !== undefined) waiting.push(...announcements(before, after, words.peek()));
    before = after;
  });
  setInterval(() => {
    if (waiting.length === 0) return;
    spoken.value = waiting.slice(-4).join('. ');
    waiting = [];
  }, 1000);
}

// ----------------------------------------------------------------------------------------------------------- the feed

function openSocket(listener: SocketListener): FeedSocket {
  const url = new URL(`${location.origin}${basePath}/live`);
  url.protocol = url.protocol.replace('http', 'ws');
  const socket = new WebSocket(url, mount.peek()?.ticket);
  const send = (text?: string): void => {
    if (text && socket.readyState === WebSocket.OPEN) socket.send(text);
  };
  // A mounted dashboard's socket stays open only while new tickets arrive.
  socket.addEventListener(
    'close',
    effect(() => send(mount.value?.ticket)),
  );
  socket.onmessage = ({ data }) => listener.received(String(data));
  socket.onclose = () => listener.closed();
  return { send, close: () => socket.close() };
}

let queue: ToClient[] = [];
function flush(): void {
  const taken = queue;
  queue = [];
  batch(() => {
    for (const message of taken) state.take(message, Date.now());
  });
}

export const feed = new Feed(
  {
    open: openSocket,
    now: () => Date.now(),
    random: () => Math.random(),
    later: (delayMs, task) => {
      const timer = setTimeout(task, delayMs);
      return () => clearTimeout(timer);
    },
  },
  {
    changed: (connection) => {
      state.connection.value = connection;
      if (connection.kind === 'reconnecting' && (state.hello.value === null || connection.attempt > 1))
        void checkSession();
    },
    received: (message) => {
      // After a gap, the page must not show its old data as live for even one frame.
      if (document.hidden || message.type === 'hello' || Date.now() - state.heardAtMs.peek() > breakMs) {
        flush();
        state.take(message, Date.now());
        return;
      }
      if (queue.push(message) === 1) requestAnimationFrame(flush);
    },
  },
);

/** Enough to fill the table. Each message may have a megabyte. */
const backlogRows = 20;
const loadBacklog = () => import('./backlog.ts').catch(notePartMissing);

/** Fetches the messages that were committed before the page subscribed, or while it was disconnected, hidden or not showing them. */
async function catchUp(): Promise<void> {
  const lastId = own.value?.view?.status.lastId ?? 0;
  const shownIds = new Set(state.messages.rows.map(({ id }) => id));
  // Newer messages may have arrived since, so look for the oldest gap and not only at the end.
  let knownId = Math.max(0, lastId - backlogRows, (state.cluster.value?.firstId ?? 1) - 1);
  while (shownIds.has(knownId + 1)) knownId++;
  if (lastId <= knownId) return;
  const backlog = await loadBacklog();
  if (!backlog) return;
  try {
    // Stop short of the archive, so that the first view does not depend on it.
    const count = lastId - Math.max(knownId, state.cluster.value?.firstId ?? 0);
    state.addMessages(await backlog.readNewest(Math.max(1, count)));
  } catch {
    setTimeout(() => isLive.peek() && showsMessages.peek() && catchUp(), 2000);
  }
}

export function startFeed(): void {
  // Catch up after a hello or a new subscription to messages, and again after the first view that follows, because the feed does
  // not deliver what was committed between the two. Views do not count while the node is still reading its log.
  let isOwed = false;
  const owe = (): void => {
    isOwed = true;
    if (showsMessages.peek()) void catchUp();
  };
  state.onMessage((message) => {
    if (message.type === 'hello') return owe();
    if (!isOwed || !showsMessages.peek() || !message.views.some(({ view }) => view.node === facts.value.self)) return;
    isOwed = own.value?.view?.status.role === 'starting';
    void catchUp();
  });
  effect(() => {
    if (!showsMessages.value) return;
    if (state.hello.peek() !== null) untracked(owe);
    else void loadBacklog(); // This loads while the feed connects.
  });
  const beat = (): void => {
    state.now.value = Date.now();
  };
  beat();
  setInterval(beat, 500);
  effect(() => feed.want({ ...wish.value, messages: showsMessages.value }));
  const look = (): void => {
    isHidden.value = document.hidden;
    feed.hide(document.hidden);
    if (document.hidden) flush();
  };
  document.addEventListener('visibilitychange', look);
  look();
  addEventListener('online', () => feed.retryNow());
  speakChanges();
  feed.start();
}
