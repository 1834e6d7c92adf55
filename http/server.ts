/**
 * The HTTP server of a node: its sockets, their limits, and an orderly end. What is said on them is in app.ts.
 *
 *   const http = createHttpServer({ node, log, port: 8001 });
 *   await http.listen();  …  await http.leave();  …  await http.stop();
 *
 * V1. Every client costs a bounded amount: of headers, of body, of time without progress, of connections.
 * V2. `leave` lets the clients go while the node still works: none is cut off with a request on its way (connections.ts).
 *     First of all it takes no new connections: who comes back from a last answer is refused, and knows that.
 * V3. `stop` ends within `stopGraceMs`: idle connections and tails at once, answers under way when they are done, streams
 *     when what they took is answered.
 */
import { type IncomingMessage, type Server, type ServerResponse, STATUS_CODES } from 'node:http';
import { type AddressInfo, Server as NetServer, type Socket } from 'node:net';
import type { NodeFacade } from '../actors/facade.ts';
import type { LogLines } from '../actors/ports.ts';
import { askAgain, eventStreamType, jsonType } from './answer/answer.ts';
import { type ErrorCode, Refusal } from './answer/errors.ts';
import { createHandlers } from './app.ts';
import type { Chaos } from './chaos.ts';
import { version } from './docs/openapi/document.ts';
import { isEventSource } from './door/accept.ts';
import { Access, type AccessOptions, type NamedToken } from './door/access.ts';
import { BodyRoom } from './door/body.ts';
import type { Certificate } from './door/certificate.ts';
import { answerDue, ClientResponse, Connections } from './door/connections.ts';
import { Intake, isHealth } from './door/intake.ts';
import { PlainPosts } from './door/plainPosts.ts';
import { Door, plainSocketOf } from './door/tls.ts';
import { Turns } from './door/turns.ts';
import { ClientRequest, createWebSockets, serveUpgrades } from './door/upgrades.ts';
import { defaultLimits, type Edge, type HttpLimits } from './edge.ts';
import { EventLoop } from './figures/eventLoop.ts';
import { HttpMetrics } from './figures/httpMetrics.ts';
import { Diary } from './incidents/diary.ts';
import { Feed } from './live/feed.ts';
import { type Inspect, Inspector } from './live/inspector.ts';
import { maxWantBytes } from './live/want.ts';
import { LongReads } from './messages/longReads.ts';
import { maxBatchBodyBytes } from './messages/requests.ts';
import { TailBlocks } from './messages/tailBlocks.ts';

/** How often it is looked who has gone, or become idle. */
const sweepMs = 10;

/** Where a token is set, calls need one: those that write, or all. */
export interface HttpOptions extends AccessOptions {
  readonly node: NodeFacade;
  readonly log: LogLines;
  /** 0 takes any free port; `listen` tells which. */
  readonly port: number;
  readonly host?: string;
  /** Where set, clients speak HTTPS. */
  readonly certificate?: Certificate | undefined;
  /** Like `https://log.example`: sites whose pages may call this API, and host names it answers to on loopback. */
  readonly allowedOrigins?: readonly string[];
  /** Where people reach the nodes: their dashboards are linked. */
  readonly nodeUrls?: ReadonlyMap<number, string>;
  /** Ends the process as abruptly as kill -9. Given only where chaos is switched on; it opens /kill and the reset. */
  readonly kill?: () => void;
  /** The other faults; only together with `kill`. */
  readonly chaos?: Chaos;
  /** Whether the dashboard may ask what the actors do. */
  readonly showsActors?: boolean;
  /** Shows every event of the actors, contents too; given only where that is switched on. */
  readonly inspect?: Inspect;
  /** Peers that have lately come with another secret, or did not know this node's: /health tells. */
  readonly wrongSecretWith?: () => readonly number[];
  /** What the node keeps of its past; by default in memory only, and without what its log lines say. */
  readonly diary?: Diary;
  readonly dashboardFolder?: string;
  readonly limits?: Partial<HttpLimits>;
}

export interface HttpServer {
  /** For whoever handles upgrades to WebSockets on the same port. */
  readonly server: Server;
  /** Rejects when the port cannot be had. */
  listen(): Promise<AddressInfo>;
  /** For new connections, in place of the one that it began with. */
  useCertificate(certificate: Certificate): void;
  /** In place of those it had. Ends what others have open, and returns how many connections that were. */
  useTokens(tokens: readonly NamedToken[]): number;
  /** Before the node stops. Resolves when all clients have gone, at the latest after `leaveMs`. */
  leave(): Promise<void>;
  stop(): Promise<void>;
}

export function createHttpServer(options: HttpOptions): HttpServer {
  const limits: HttpLimits = { ...defaultLimits, ...options.limits };
  const connections = new Connections();
  const chaos = options.kill && options.chaos;
  const diary = options.diary ?? new Diary({ nodeId: options.node.status().nodeId, release: version, file: null });
  const access = new Access(options);
  const longTurns = new Turns();
  const longReads = new LongReads(longTurns);
  const edge: Edge = {
    node: options.node,
    log: options.log,
    limits,
    metrics: new HttpMetrics(),
    eventLoop: new EventLoop(),
    diary,
    access,
    allowedOrigins: options.allowedOrigins ?? [],
    kill: options.kill,
    chaos,
    tailBlocks: new TailBlocks(options.node, longReads),
    bodyRoom: new BodyRoom(limits.maxBodyBytes),
    turns: new Turns(),
    longTurns,
    longReads,
    tails: new Set(),
    webSockets: createWebSockets({ maxFrameBytes: maxBatchBodyBytes, stallMs: limits.stallMs }),
    streams: new Set(),
    feed: new Feed({
      node: options.node,
      release: version,
      chaos,
      showsActors: options.showsActors ?? false,
      needsToken: access.isNeeded,
      signedIn: access.isNeeded && access.tokenFor === 'all',
      nodeUrls: options.nodeUrls ?? new Map(),
      maxUnreadBytes: limits.maxViewerBytes,
    }),
    liveSockets: createWebSockets({ maxFrameBytes: maxWantBytes, stallMs: limits.stallMs }),
    inspector: options.inspect && new Inspector(options.inspect),
    dashboardFolder: options.dashboardFolder,
    openConnections: () => connections.size,
    certificateValidity: () => door.validity,
    wrongSecretWith: options.wrongSecretWith ?? (() => []),
  };
  edge.webSockets.on('headers', (headers) => {
    const logId = edge.node.logId();
    if (logId !== null) headers.push(`Log-Id: ${logId}`);
  });
  const { handle, post } = createHandlers(edge);
  const serverOptions = {
    IncomingMessage: ClientRequest,
    ServerResponse: ClientResponse,
    maxHeaderSize: limits.maxHeaderBytes,
    headersTimeout: limits.headersTimeoutMs,
    // No limit for the whole: a long body may come for as long as it goes on (door/body.ts B3, B4).
    requestTimeout: 0,
    connectionsCheckingInterval: Math.min(1000, limits.headersTimeoutMs),
    keepAliveTimeout: limits.keepAliveMs,
    requireHostHeader: true,
  };
  const door: Door = new Door(serverOptions, options.certificate);
  const { server } = door;
  server.maxConnections = limits.maxConnections + limits.maxSurplus;
  const surplus = new WeakSet<Socket>();

  const takeOver = door.onEnter((socket) => {
    const heard = connections.enter(socket);
    // Node takes one connection each time the loop goes round: others may wait behind this one.
    edge.longTurns.giveWay();
    if (connections.size <= limits.maxConnections) return plainPosts.enter(socket, heard);
    takeOver(socket);
    surplus.add(socket);
    setTimeout(() => socket.destroy(), 1000).unref();
  });
  const intake = new Intake({
    limits,
    withClients: () => edge.bodyRoom.coming + edge.tails.size,
    turnAway: (socket, isBrowser) => {
      edge.metrics.observe('surplus', 503, 0, false);
      if (isBrowser) socket.destroy();
      else answerRaw(socket, 'OVERLOADED');
    },
  });
  const plainPosts = new PlainPosts({
    keepAliveMs: limits.keepAliveMs,
    silentMs: limits.headersTimeoutMs,
    maxHeaderBytes: limits.maxHeaderBytes,
    take: () => !connections.isLeaving && intake.enter(),
    serve: (request, answer, body) => {
      void edge.turns.run(() => post(request, answer, body));
    },
    served: () => intake.leave(),
    handOver: (socket) => connections.handOver(socket, takeOver),
    silent: (socket) => answerRaw(socket, 'REQUEST_TIMEOUT'),
  });
  const onRequest = (req: IncomingMessage, res: ServerResponse): void => {
    if (surplus.has(req.socket)) {
      if (isEventSource(req.headers)) return refuseUnheard(res, new Refusal('TOO_MANY_CONNECTIONS'), true);
      // Its health is told all the same, or a balancer would take out a node that is merely full.
      if (!isHealth(req)) return answerRaw(req.socket, 'TOO_MANY_CONNECTIONS');
      res.shouldKeepAlive = false;
    }
    if (!connections.hear(req, res)) return;
    const why = intake.take(req, res, () => {
      void edge.turns.run(() => {
        // What a client has sent who is gone by now is not begun.
        if (!req.socket.destroyed) handle(req, res);
      });
    });
    if (why === null) return;
    edge.metrics.observe('surplus', 503, 0, false);
    refuseUnheard(res, new Refusal('OVERLOADED', why.detail), why.closes);
  };
  server.on('request', onRequest);
  serveUpgrades(server, onRequest);
  // Whoever asks before sending is told to go on when the body is read, or refused unheard.
  server.on('checkContinue', onRequest);
  // Node would say 417 in its own words; the guard refuses in ours.
  server.on('checkExpectation', onRequest);
  const broken = new WeakSet<object>();
  server.on('clientError', (error: NodeJS.ErrnoException, given) => {
    if (broken.has(given)) return; // Node says so of each piece that comes.
    broken.add(given);
    const socket = given as Socket;
    const isPlain = error.code === 'ERR_SSL_HTTP_REQUEST';
    answerBehind((isPlain && plainSocketOf(socket)) || socket, codeOf(error));
  });

  const listen = (): Promise<AddressInfo> =>
    new Promise((resolve, reject) => {
      server.once('error', reject);
      server.listen({ port: options.port, host: options.host ?? '127.0.0.1', backlog: 1024 }, () => {
        server.removeListener('error', reject);
        edge.eventLoop.watch((ms) => diary.paused(ms));
        diary.start();
        edge.feed.start();
        resolve(server.address() as AddressInfo);
      });
    });

  const useTokens = (tokens: readonly NamedToken[]): number => {
    access.replace(tokens);
    return connections.closeWhere((req) => req.needs !== undefined && access.refusalOf(req, req.needs) !== undefined);
  };
  const endWhatLasts = (): void => {
    for (const end of edge.tails) end();
    for (const stream of edge.streams) stream.end();
    edge.feed.stop();
    edge.inspector?.stop();
    intake.release();
  };
  const leave = async (): Promise<void> => {
    // `server.close()` would end idle connections at once, and with them requests that are on their way.
    NetServer.prototype.close.call(server);
    connections.leave();
    const endsAt = performance.now() + limits.leaveMs;
    while (connections.size > 0 && performance.now() < endsAt) {
      endWhatLasts(); // Also what came with the last request of a connection.
      connections.closeQuiet(limits.quietMs);
      await new Promise((resolve) => setTimeout(resolve, sweepMs));
    }
  };
  const stop = (): Promise<void> =>
    new Promise((resolve) => {
      edge.eventLoop.stop();
      diary.stop();
      connections.leave();
      endWhatLasts();
      connections.closeSilent();
      door.endGreetings();
      edge.bodyRoom.refuseAll(new Refusal('STOPPING'));
      for (const stream of edge.streams) stream.endWithin(0.8 * limits.stopGraceMs);
      // A connection becomes idle when its answer is done: so this is repeated.
      const sweep = setInterval(() => {
        server.closeIdleConnections();
        plainPosts.closeIdle();
      }, sweepMs);
      const end = setTimeout(() => {
        server.closeAllConnections();
        connections.closeAll(); // Of WebSockets the server knows no more.
      }, limits.stopGraceMs);
      server.close(() => {
        clearInterval(sweep);
        clearTimeout(end);
        resolve();
      });
    });

  return { server, listen, useCertificate: (certificate) => door.use(certificate), useTokens, leave, stop };
}

/** Before anybody looks at it; behind the answers that are still due on this connection. */
function refuseUnheard(res: ServerResponse, refusal: Refusal, closes: boolean): void {
  const isTail = isEventSource(res.req.headers);
  const body = isTail ? askAgain(refusal) : `${refusal.toJson(true)}\n`;
  res.writeHead(isTail ? 200 : refusal.status, {
    'Content-Type': isTail ? eventStreamType : jsonType,
    'Content-Length': Buffer.byteLength(body),
    // Whose page it is nobody has looked at; there is nothing to hide in it.
    ...(isTail && { 'Access-Control-Allow-Origin': '*' }),
    'X-Content-Type-Options': 'nosniff',
    'Retry-After': '1',
    ...(closes && { Connection: 'close' }),
  });
  res.end(body);
}

function codeOf(error: NodeJS.ErrnoException): ErrorCode {
  if (error.code === 'HPE_HEADER_OVERFLOW') return 'HEADERS_TOO_LARGE';
  if (error.code === 'ERR_HTTP_REQUEST_TIMEOUT') return 'REQUEST_TIMEOUT';
  if (error.code === 'ERR_SSL_HTTP_REQUEST') return 'HTTPS_REQUIRED';
  if (error.code === 'HPE_INVALID_URL') return 'MALFORMED_URL'; // Node itself refuses what is not percent-encoded.
  return 'MALFORMED_REQUEST';
}

/** Nobody may take it for the answer to a request that came whole before: that one may be done. */
function answerBehind(socket: Socket, code: ErrorCode): void {
  const answer = answerDue(socket);
  if (answer?.req.complete) answer.once('close', () => answerBehind(socket, code));
  else answerRaw(socket, code);
}

/** For what never became a request. */
function answerRaw(socket: Socket, code: ErrorCode): void {
  // In the middle of an answer there is no place for another one.
  const answer = answerDue(socket);
  if (!socket.writable || answer?.headersSent) {
    socket.destroy();
    return;
  }
  const refusal = new Refusal(code);
  const body = `${refusal.toJson(true)}\n`;
  const { retryAfterMs } = refusal;
  const again = retryAfterMs === undefined ? '' : `\r\nRetry-After: ${Math.ceil(retryAfterMs / 1000)}`;
  const head = `HTTP/1.1 ${refusal.status} ${STATUS_CODES[refusal.status]}\r\nContent-Type: ${jsonType}\r\nContent-Length: ${Buffer.byteLength(body)}`;
  socket.end(`${head}${again}\r\nX-Content-Type-Options: nosniff\r\nConnection: close\r\n\r\n${body}`);
  // The client's end is not waited for long.
  setTimeout(() => socket.destroy(), 1000).unref();
}
