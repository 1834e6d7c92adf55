/**
 * The one state of this page and its feed, and what pages ask of them.
 *
 * Messages of the feed are taken together once a frame; a hidden page has no frames and takes them as they come.
 */

import { batch, computed, effect, signal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { ToClient, Want } from '../http/live/protocol.ts';
import { lookForLock } from './access.ts';
import { route } from './address.ts';
import { announcements, type Picture, pictureOf } from './announce.ts';
import { backlogAfter, readBacklog } from './backlog.ts';
import { basePath } from './basePath.ts';
import { disagreement, type Facts, leaderByOthers, leaderlessSince, membersOf } from './cluster.ts';
import { Feed, type FeedSocket, type SocketListener } from './feed.ts';
import { words } from './preferences.ts';
import { LiveState } from './state.ts';

export const state = new LiveState();

type Wish = Omit<Want, 'type' | 'messages'>;
/** Of the overview, and of a page that is still being loaded. */
const calm: Wish = { trace: false, actors: false, oneOf: 1, everyMs: 200 };
const wish = signal(calm);
const isHidden = signal(document.hidden);
const showsMessages = computed(() => route.value === 'overview');

const facts = computed<Facts>(() => ({
  self: state.hello.value?.node ?? 0,
  voters: state.hello.value?.voters ?? [],
  nodes: state.nodes.value,
  asOfMs: state.heardAtMs.value,
  sinceMs: state.heardSinceMs.value,
}));
export const members = computed(() => membersOf(facts.value));
export const own = computed(() => members.value.find(({ node }) => node === facts.value.self));
/** Whom the serving node calls its leader; null: nobody; undefined: it has not said so yet. */
export const leader = computed(() => own.value?.view?.status.leader);
/** Who leads by the word of another node, where the serving one knows nobody. */
export const otherWord = computed(() =>
  leader.value === null ? leaderByOthers(members.value, facts.value.self) : undefined,
);
export const knownLeader = computed(() => leader.value ?? otherWord.value?.leader ?? null);
export const isLive = computed(() => state.connection.value.kind === 'live');
/** What the page says holds for this moment: now, or when the node spoke last. */
export const asOfMs = computed(() => (isLive.value ? state.now.value : state.heardAtMs.value));
/** The same by the clock of the node. */
export const asOfNodeMs = computed(() => asOfMs.value + state.clockOffsetMs.value);

/** Of the tab: three nodes are three tabs. Who leads is said only while that is known: a hidden page hears of no change. */
effect(() => {
  const node = state.hello.value?.node;
  const isLeader = leader.value === node && isLive.value && !isHidden.value;
  if (node !== undefined) document.title = `${isLeader ? '★ ' : ''}${node} · distributed-log`;
});

/** Since when something has been so, by the clock of this page; null while it is not so. */
function sinceWhen(isSo: () => boolean): { readonly value: number | null } {
  const since = signal<number | null>(null);
  effect(() => {
    const so = isSo();
    if (so !== (since.peek() !== null)) since.value = so ? Date.now() : null;
  });
  return since;
}
/** For how long the serving node has known no leader; null while it knows one, or has not said so. */
export const leaderlessMs = computed(() => {
  const view = own.value?.view;
  const since = view ? leaderlessSince(state.stories.value.get(view.node) ?? [], view) : null;
  return since === null ? null : Math.max(0, asOfNodeMs.value - since);
});
const splitSinceMs = sinceWhen(() => disagreement(members.value).length > 0);
/** Views are a moment old, so a change of leaders looks like a quarrel for that long. */
const quarrelMs = 1000;
export const split = computed(() => {
  const since = splitSinceMs.value;
  return since !== null && asOfMs.value - since >= quarrelMs ? disagreement(members.value) : [];
});

/** While the component is shown the feed brings this; afterwards the calm rest again. */
export function useWish(wanted: Partial<Wish>): void {
  const { trace = false, actors = false, oneOf = 1, everyMs = 100 } = wanted;
  useEffect(() => {
    wish.value = { trace, actors, oneOf, everyMs };
    return () => {
      wish.value = calm;
    };
  }, [trace, actors, oneOf, everyMs]);
}

// ---------------------------------------------------------------------------------------------------- the live region

/** Sentences for the live region, newest last; spoken at most once a second. */
export const spoken = signal('');
function speakChanges(): void {
  let before: Picture | undefined;
  let waiting: string[] = [];
  effect(() => {
    if (state.hello.value === null) return;
    const after = pictureOf(state.connection.value, members.value, facts.value.self);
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
  const socket = new WebSocket(url);
  socket.onopen = () => listener.opened();
  socket.onmessage = ({ data }) => listener.received(String(data));
  socket.onclose = () => listener.closed();
  return {
    send: (text) => {
      if (socket.readyState === WebSocket.OPEN) socket.send(text);
    },
    close: () => socket.close(),
  };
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
    dice: () => Math.random(),
    later: (delayMs, task) => {
      const timer = setTimeout(task, delayMs);
      return () => clearTimeout(timer);
    },
  },
  {
    changed: (connection) => {
      state.connection.value = connection;
      if (connection.kind === 'reconnecting' && (state.hello.value === null || connection.attempt > 1))
        void lookForLock();
    },
    received: (message) => {
      if (document.hidden) {
        flush();
        state.take(message, Date.now());
        return;
      }
      if (queue.push(message) === 1) requestAnimationFrame(flush);
    },
  },
);

/** Messages from before anybody looked, and from while this page was away or showed none. */
async function catchUp(): Promise<void> {
  const lastId = own.value?.view?.status.lastId ?? 0;
  const after = backlogAfter(lastId, state.messages.rows.at(-1)?.id ?? 0);
  if (after !== null) state.addMessages(await readBacklog(after));
}

export function startFeed(): void {
  // With the greeting or the wish for them, and with the first view behind it: of what was committed between the two
  // nobody tells.
  let isOwed = false;
  const owe = (): void => {
    isOwed = true;
    if (showsMessages.peek()) void catchUp();
  };
  state.onMessage((message) => {
    if (message.type === 'hello') return owe();
    if (!isOwed || !showsMessages.peek() || !message.views.some(({ view }) => view.node === facts.value.self)) return;
    isOwed = false;
    void catchUp();
  });
  effect(() => {
    if (showsMessages.value && state.hello.peek() !== null) owe();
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
