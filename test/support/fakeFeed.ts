import { existsSync, readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { extname, join } from 'node:path';
import { type WebSocket, WebSocketServer } from 'ws';
import type { LinkView, MessageView, MetricsView, NodeView, StatusView } from '../../actors/observation.ts';
import type { ClusterStatus } from '../../actors/status.ts';
import type { IncidentsView } from '../../api/incidentShapes.ts';
import { packedMessages } from '../../api/live/packedMessages.ts';
import { packed } from '../../api/live/packedTrace.ts';
import {
  type Hello,
  type LiveView,
  liveVersion,
  type SeenView,
  type Tick,
  type Want,
} from '../../api/live/protocol.ts';
import type { SpaceAdvice } from '../../api/spaceShapes.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { built } from '../../tools/harness/built.ts';
import { exampleIncidents } from './incidents.ts';

export const builtPage = (): string => built('ui');

export interface Posted {
  readonly path: string;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly body: string;
}
export interface FakeAnswer {
  readonly status: number;
  readonly body: unknown;
}

export interface FakeFeed {
  readonly url: string;
  /** The hello message for the next page that connects. Tests may change it. */
  hello: Hello | null;
  /** The cluster status that is sent with each tick. */
  cluster: ClusterStatus;
  /** The `want` messages received from pages, newest last. */
  readonly wants: readonly Want[];
  readonly posts: readonly Posted[];
  /** How many pages are connected. */
  readonly pages: number;
  onPost: (posted: Posted) => FakeAnswer;
  /** The messages that GET /messages and /messages/:id serve, in a real node's format. */
  log: readonly Readonly<Record<string, unknown>>[];
  /** The response to GET /incidents, regardless of the requested time range. */
  incidents: IncidentsView;
  /** The URLs of the GET /messages requests received so far. */
  readonly reads: readonly string[];
  tick(tick: Partial<Omit<Tick, 'type'>>): void;
  /** Drops all connections. New ones are refused while `isDown` is set. */
  drop(): void;
  isDown: boolean;
  /** Turns off the periodic ticks, so that only the test's own ticks are sent. */
  isSilent: boolean;
  close(): Promise<void>;
}

const types: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
};
/** As strict as a real node's content security policy, so that any violation shows up as a console error. */
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'";

function serve(folder: string, req: IncomingMessage, res: ServerResponse): void {
  const path = new URL(req.url ?? '/', 'http://x').pathname;
  const name = path === '/dashboard' ? 'index.html' : path.replace('/dashboard/', '');
  const file = join(folder, name);
  if (!/^(index\.html|icon\.svg|assets\/[\w.-]+)$/.test(name) || !existsSync(file)) {
    res.writeHead(404).end();
    return;
  }
  res.writeHead(200, { 'content-type': types[extname(file)] ?? '', 'content-security-policy': policy });
  res.end(readFileSync(file));
}

const take = async (req: IncomingMessage): Promise<Posted> => {
  let body = '';
  for await (const chunk of req.setEncoding('utf8')) body += chunk;
  return { path: req.url ?? '', headers: req.headers, body };
};

/** The tick interval. A page marks a node as stale after 3 s of silence, and closes the connection after 10 s. */
const beatMs = 500;

export async function fakeFeed(hello: Hello | null = aHello(), advice: Partial<SpaceAdvice> = {}): Promise<FakeFeed> {
  const space: SpaceAdvice = { full_nodes: [], room: null, needed_bytes: 0, kept: null, deleted: null, ...advice };
  const folder = builtPage();
  const sockets = new Set<WebSocket>();
  /** The sockets that have subscribed to ticks. */
  const listening = new Set<WebSocket>();
  let saidLast: readonly SeenView[] = [];
  const wants: Want[] = [];
  const posts: Posted[] = [];
  const reads: string[] = [];
  const server = createServer((req, res) => {
    if (req.method === 'GET' && req.url?.startsWith('/messages?')) {
      reads.push(req.url);
      const { searchParams } = new URL(req.url, 'http://x');
      const [after, limit, last] = ['after', 'limit', 'last'].map((name) => Number(searchParams.get(name)));
      const asked = last
        ? feed.log.slice(-last)
        : feed.log.filter(({ id }) => Number(id) > (after ?? 0)).slice(0, limit);
      const headers = {
        'content-type': 'application/x-ndjson',
        'lamport-time': '1',
        'last-id': `${asked.at(-1)?.id ?? 0}`,
      };
      res.writeHead(200, headers).end(asked.map((message) => `${JSON.stringify(message)}\n`).join(''));
      return;
    }
    if (req.method === 'GET' && req.url?.startsWith('/incidents?')) {
      res.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(feed.incidents));
      return;
    }
    if (req.url === '/cluster/space') {
      res.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(space));
      return;
    }
    const one = feed.log.find(({ id }) => req.url?.startsWith(`/messages/${id}?`));
    if (one !== undefined) {
      res.writeHead(200, { 'content-type': 'application/json', 'lamport-time': '1' }).end(JSON.stringify(one));
      return;
    }
    if (req.url?.startsWith('/v1/streams?')) {
      res.writeHead(200, { 'content-type': 'application/x-ndjson', 'lamport-time': '1', 'content-length': 0 }).end();
      return;
    }
    if (req.url === '/session') {
      const said = { token_for: feed.hello?.needsToken ? 'writes' : 'nothing', signed_in: !feed.hello?.needsToken };
      res.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(said));
      return;
    }
    if (req.method !== 'POST') return serve(folder, req, res);
    void take(req).then((posted) => {
      posts.push(posted);
      const { status, body } = feed.onPost(posted);
      res.writeHead(status, { 'content-type': 'application/json', 'lamport-time': '1' }).end(JSON.stringify(body));
    });
  });
  const live = new WebSocketServer({ noServer: true });
  server.on('upgrade', (req, socket, head) => {
    if (feed.isDown || req.url !== '/live') return socket.destroy();
    live.handleUpgrade(req, socket, head, (page) => {
      sockets.add(page);
      page.on('close', () => {
        sockets.delete(page);
        listening.delete(page);
      });
      page.on('message', (text) => {
        const want = JSON.parse(String(text)) as Want;
        wants.push(want);
        if (want.everyMs > 0) listening.add(page);
        else listening.delete(page);
      });
      if (feed.hello === null) return;
      saidLast = feed.hello.views;
      page.send(JSON.stringify(feed.hello));
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const say = (tick: Partial<Omit<Tick, 'type'>>, to: ReadonlySet<WebSocket>): void => {
    const text = JSON.stringify({
      type: 'tick',
      wallMs: Date.now(),
      missed: 0,
      views: [],
      cluster: feed.cluster,
      ...tick,
    } satisfies Tick);
    for (const socket of to) socket.send(text);
  };
  const beat = setInterval(() => {
    if (!feed.isSilent) say({ views: saidLast.map(again) }, listening);
  }, beatMs);
  let lastId = 0;
  const feed: FakeFeed = {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/dashboard`,
    hello,
    cluster: aCluster,
    wants,
    posts,
    reads,
    incidents: exampleIncidents,
    log: [],
    get pages() {
      return sockets.size;
    },
    onPost: () => ({
      status: 200,
      body: { id: ++lastId, lamport_timestamp: lastId * 10, node_id: 8001, seen: 0, physical_timestamp: 0 },
    }),
    tick: (tick) => {
      if (tick.views !== undefined) saidLast = tick.views;
      say(tick, sockets);
    },
    drop: () => {
      for (const socket of sockets) socket.terminate();
    },
    isDown: false,
    isSilent: false,
    close: async () => {
      clearInterval(beat);
      for (const socket of sockets) socket.terminate();
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
  return feed;
}

// ------------------------------------------------------------------------------------------------------ example cluster

export const voters: readonly NodeId[] = [8001, 8002, 8003];
const leaderOfAll = 8003;
const epoch = 65_536 * 5 + leaderOfAll;

const space = { log: 2e9, free: 8e9 };
const known = { release: '0.4.0', format: 3, missing: 0, isUp: true, isLeader: false, space } as const;
/** 8003 is the leader, 8002 is down, and 8004 is a learner that has copied half of the log. */
export const aCluster: ClusterStatus = {
  revision: 0,
  format: { agreed: 3, known: 3 },
  firstId: 1,
  keep: { bytes: 0, seconds: 0 },
  archive: null,
  isChanging: false,
  rescue: null,
  nodes: [
    { ...known, id: 8001, disk: 'a', role: 'votes', address: '10.0.0.1:9001' },
    {
      ...known,
      id: 8002,
      disk: 'b',
      role: 'votes',
      address: null,
      release: null,
      format: null,
      missing: null,
      space: null,
      isUp: false,
    },
    { ...known, id: 8003, disk: 'c', role: 'votes', address: '10.0.0.3:9001', isLeader: true },
    { ...known, id: 8004, disk: 'd', role: 'copies', address: '10.0.0.4:9001', missing: 45_100 },
  ],
};

export interface ViewParts {
  readonly boot?: number;
  readonly seq?: number;
  readonly wallMs?: number;
  readonly status?: Partial<StatusView>;
  readonly links?: readonly Partial<LinkView>[];
  readonly metrics?: Partial<MetricsView>;
  readonly story?: NodeView['story'];
  readonly messages?: readonly MessageView[];
  readonly rest?: Partial<Pick<NodeView, 'trace' | 'actors'>>;
}

let seq = 0;
/** A view of a node in a healthy cluster led by 8003, with `parts` as overrides. Each view is newer than the previous one. */
export function aView(node: NodeId, parts: ViewParts = {}): LiveView {
  const isLeader = (parts.status?.leader === undefined ? leaderOfAll : parts.status.leader) === node;
  const { messages = [], rest: { trace, actors } = {} } = parts;
  return {
    node,
    boot: parts.boot ?? 1,
    seq: parts.seq ?? ++seq,
    wallMs: parts.wallMs ?? Date.now(),
    status: {
      role: isLeader ? 'leading' : 'follower',
      leader: leaderOfAll,
      epoch,
      lamport: 1_284_311,
      lastIndex: 90_215,
      durableIndex: 90_214,
      commitIndex: 90_213,
      lastId: 90_208,
      uptimeSeconds: 4211,
      diskFull: false,
      diskUsed: 0.31,
      trouble: null,
      log: null,
      ...parts.status,
    },
    links: voters
      .filter((peer) => peer !== node)
      .map((peer, i) => ({
        peer,
        link: 'up',
        up: true,
        rttMs: 0.3 + i * 0.21 + (node % 10) * 0.07,
        lag: isLeader ? i * 3 : null,
        lagMs: null,
        error: null,
        ...parts.links?.find((link) => link.peer === peer),
      })),
    metrics: {
      streams: { sent: 0, received: 0, perSecond: 0 },
      sent: 30_112 + node,
      received: 60_096,
      violations: 0,
      elections: 2,
      averageMs: 1.42,
      p95Ms: 3.8,
      perSecond: 1240,
      ...parts.metrics,
    },
    story: parts.story ?? [],
    messages: { count: messages.length, shown: packedMessages(messages) },
    ...(trace && { trace: { oneOf: trace.oneOf, dropped: trace.dropped, ...packed(node, trace.events) } }),
    ...(actors && { actors }),
  };
}
export const seen = (view: LiveView, ageMs = 0): SeenView => ({ view, ageMs });

/** Repeats a view with a new sequence number and no new events. */
function again({ view: { trace: _, ...view }, ageMs }: SeenView): SeenView {
  const messages = { count: 0, shown: packedMessages([]) };
  return seen({ ...view, seq: ++seq, wallMs: Date.now(), story: [], messages }, ageMs);
}

export function aMessage(id: number, parts: Partial<MessageView> = {}): MessageView {
  const content = parts.content ?? `message ${id}`;
  return {
    id,
    lamport: id * 10,
    origin: voters[id % voters.length] as NodeId,
    seen: Math.max(0, id - 1),
    physicalSeconds: 1_795_418_878 + id / 100,
    content,
    bytes: Buffer.byteLength(content),
    violation: false,
    ...parts,
  };
}

/** A message as GET /messages returns it. */
export const aLogLine = (id: number, parts: Readonly<Record<string, unknown>> = {}) => ({
  id,
  content: `old ${id}`,
  lamport_timestamp: id * 10,
  node_id: 8002,
  seen: id - 1,
  physical_timestamp: 1_795_418_878,
  ...parts,
});

export interface HelloParts extends Partial<Omit<Hello, 'type' | 'history'>> {
  readonly history?: Partial<Omit<Hello['history'], 'messages'>> & { readonly messages?: readonly MessageView[] };
}
export function aHello(parts: HelloParts = {}): Hello {
  const { history: { messages = [], ...history } = {}, ...rest } = parts;
  return {
    type: 'hello',
    version: liveVersion,
    node: 8001,
    release: '0.1.0',
    voters,
    chaos: null,
    inspect: false,
    needsToken: false,
    nodeUrls: {},
    charts: [],
    chartOf: {},
    views: voters.map((node) => seen(aView(node), node === 8001 ? 0 : 60)),
    ...rest,
    history: { points: [], messages: packedMessages(messages), stories: [], trace: [], ...history },
  };
}
