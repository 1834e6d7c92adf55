/**
 * A node's HTTP server: its sockets, their limits, and graceful shutdown. app.ts handles the requests.
 *
 *   const http = createHttpServer({ node, log, port: 8001 });
 *   await http.listen();  …  await http.leave();  …  await http.stop();
 *
 * - Everything a client can consume is bounded: headers, body, time without progress, and connections.
 * - `leave` drains the clients while the node still works, without cutting off a request in flight
 *   (connections/connections.ts). It first stops listening, so a client that reconnects is refused and knows that its request
 *   was not executed.
 * - `stop` finishes within `stopGraceMs`. It closes idle connections and live tails at once, other connections after their
 *   current response, and append streams once the writes that they accepted are answered.
 */

import { type IncomingMessage, type Server, type ServerResponse, STATUS_CODES } from 'node:http';
import { type AddressInfo, Server as NetServer, type Socket } from 'node:net';
import type { NodeFacade } from '../actors/facade.ts';
import type { LogLines } from '../actors/ports.ts';
import { maxBodyBytes } from '../api/content.ts';
import { type ErrorCode, HttpError } from '../api/errors.ts';
import { IncidentHistory } from '../diagnosis/incidents/incidentHistory.ts';
import { restingHeartbeatMs } from '../protocol/election/rest.ts';
import { msUntilPulse, pulseMs } from '../protocol/pulse.ts';
import { eventStreamType, jsonType, retryEventOf } from './answer/answer.ts';
import { ClientWarning } from './answer/clientWarning.ts';
import { LiveCalls } from './answer/liveCalls.ts';
import { createHandlers } from './app.ts';
import { Access, type AccessOptions, type NamedToken } from './auth/access.ts';
import { SignOuts } from './auth/signOuts.ts';
import type { Chaos } from './chaos.ts';
import type { Certificate } from './connections/certificate.ts';
import { ClientResponse, Connections } from './connections/connections.ts';
import { answerDue } from './connections/pendingResponses.ts';
import { PlainPosts } from './connections/plainPosts.ts';
import { Listener } from './connections/tls.ts';
import { ClientRequest, createWebSockets, serveUpgrades } from './connections/upgrades.ts';
import { version } from './docs/openapi/document.ts';
import type { Edge } from './edge.ts';
import { ClaimQueue } from './groups/claimQueue.ts';
import { EventLoop } from './health/eventLoop.ts';
import { GroupMonitor } from './health/groupMonitor.ts';
import { Readiness } from './health/readiness.ts';
import { Sickness } from './health/sickness.ts';
import { Feed } from './live/feed.ts';
import { type Inspect, Inspector } from './live/inspector.ts';
import { maxWantBytes } from './live/want.ts';
import { AdmissionControl, isHealth } from './load/admissionControl.ts';
import { AnswerRoom } from './load/answerRoom.ts';
import { CallMemory } from './load/callMemory.ts';
import { LimitedReads } from './load/limitedReads.ts';
import { defaultLimits, type HttpLimits } from './load/limits.ts';
import { LiveReaders } from './load/liveReaders.ts';
import { Turns } from './load/turns.ts';
import { TailBlocks } from './messages/tailBlocks.ts';
import { HttpMetrics } from './metrics/httpMetrics.ts';
import { JobWaits } from './queues/jobWaits.ts';
import { isEventSource } from './request/accept.ts';
import { BodyBudget } from './request/body.ts';
import type { CallSocket } from './socket/callSocket.ts';
import type { Channel } from './socket/channel.ts';
import { maxFrameBytes } from './socket/frames.ts';
import { Touches } from './streams/touches.ts';

/** How often shutdown checks for connections that have closed or become idle. */
const sweepMs = 10;
/** Node has four threads for file I/O. Long reads of the log leave one of them free for log writes and for peers. */
const maxLongReads = 3;

/** If a token is configured, either writes or all calls need one. */
export interface HttpOptions extends AccessOptions {
  readonly node: NodeFacade;
  readonly log: LogLines;
  /** 0 picks a free port, which `listen` returns. */
  readonly port: number;
  readonly host?: string;
  /** If set, the server speaks HTTPS. */
  readonly certificate?: Certificate | undefined;
  /** Origins such as `https://log.example` whose pages may call this API. The server also answers to their host names. */
  readonly allowedOrigins?: readonly string[];
  /** Host names in lower case. If there are any, the server refuses other names on every address, and not only on loopback. */
  readonly allowedHosts?: readonly string[];
  /** The public URLs of the nodes, for links between their dashboards. */
  readonly nodeUrls?: ReadonlyMap<number, string>;
  /** Ends the process as abruptly as kill -9. Set only if chaos is enabled; it adds /kill, /metrics/reset and /chaos/…. */
  readonly kill?: () => void;
  /** Injects the other faults. Ignored without `kill`. */
  readonly chaos?: Chaos;
  /** Whether the dashboard may request the state of the actors. */
  readonly showsActors?: boolean;
  /** Whether `openLog` has started the node. Advice then names its options instead of commands. */
  readonly isEmbedded?: boolean;
  /** Exposes every actor event, including its contents. Set only if inspection is enabled. */
  readonly inspect?: Inspect;
  /** The peers that recently failed the handshake because their secret differs. /health reports them. */
  readonly wrongSecretWith?: () => readonly number[];
  readonly refusedCredentials?: Edge['refusedCredentials'];
  /** The node's incident history. The default is kept in memory only, and sees only the audit log. */
  readonly incidentHistory?: IncidentHistory;
  readonly dashboardFolder?: string;
  readonly limits?: Partial<HttpLimits>;
}

export interface HttpServer {
  /** Exposed for code that handles WebSocket upgrades on the same port. */
  readonly server: Server;
  /** Rejects if the port cannot be bound. */
  listen(): Promise<AddressInfo>;
  /** Serves the calls that arrive on a channel, as `/v1/socket` does. */
  serveChannel(channel: Channel): CallSocket;
  /** Replaces the certificate for new connections. */
  useCertificate(certificate: Certificate): void;
  /** Replaces the named tokens, and closes connections that have lost their rights. Returns how many it closed. */
  useTokens(tokens: readonly NamedToken[]): number;
  /** Drains the clients before the node stops. Resolves when all have disconnected, or after `leaveMs`. */
  leave(): Promise<void>;
  stop(): Promise<void>;
}

export function createHttpServer(options: HttpOptions): HttpServer {
  const limits: HttpLimits = { ...defaultLimits, ...options.limits };
  const checkMs = Math.min(limits.checkMs, limits.headersTimeoutMs);
  const connections = new Connections();
  const chaos = options.kill && options.chaos;
  const incidentHistory =
    options.incidentHistory ??
    new IncidentHistory({ nodeId: options.node.status().nodeId, release: version, file: null });
  const signOuts = new SignOuts(options.node);
  const access = new Access({ ...options, hasEnded: (session) => signOuts.has(session) });
  const groupMonitor = new GroupMonitor(options.node.streams);
  const longTurns = new Turns();
  const longReads = new LimitedReads(maxLongReads, (begin) => longTurns.run(begin));
  const admission: AdmissionControl = new AdmissionControl({
    limits,
    withClients: () => edge.bodyRoom.coming + edge.liveCalls.size + edge.answerRoom.waitingReads,
    tails: () => edge.liveCalls.size,
    turnAway: (socket, isBrowser) => {
      edge.metrics.observe('surplus', 503, 0, false);
      if (isBrowser) socket.destroy();
      else answerRaw(socket, 'OVERLOADED');
    },
  });
  const edge: Edge = {
    node: options.node,
    log: incidentHistory.listening(options.log),
    limits,
    metrics: new HttpMetrics(),
    eventLoop: new EventLoop(),
    incidentHistory,
    access,
    signOuts,
    allowedOrigins: options.allowedOrigins ?? [],
    allowedHosts: options.allowedHosts ?? [],
    kill: options.kill,
    chaos,
    tailBlocks: new TailBlocks(options.node, longReads),
    claims: new ClaimQueue(options.node.streams),
    jobWaits: new JobWaits(),
    groupMonitor,
    touches: new Touches(options.node.streams),
    liveReaders: new LiveReaders(limits),
    bodyRoom: new BodyBudget(limits.maxBodyBytes),
    callMemory: new CallMemory(limits.maxHeldBytes),
    answerRoom: new AnswerRoom(limits),
    turns: new Turns(),
    longTurns,
    longReads,
    liveCalls: new LiveCalls(),
    sickness: new Sickness(options.node),
    clientWarning: new ClientWarning(options.node, options.log, options.isEmbedded ?? false),
    webSockets: createWebSockets({ maxFrameBytes: maxBodyBytes, stallMs: limits.stallMs }),
    streams: new Set(),
    callSockets: new Set(),
    callWebSockets: createWebSockets({ maxFrameBytes, stallMs: limits.stallMs }),
    admission,
    docs: new Map(),
    readiness: new Readiness(options.node),
    feed: new Feed({
      node: options.node,
      release: version,
      now: () => incidentHistory.now(),
      takeRecentWrites: () => incidentHistory.takeRecentWrites(),
      groupMonitor,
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
    certificateValidity: () => listener.validity,
    refusedCredentials: options.refusedCredentials ?? (() => []),
    wrongSecretWith: options.wrongSecretWith ?? (() => []),
  };
  edge.webSockets.on('headers', (headers) => {
    const logId = edge.node.logId();
    if (logId !== null) headers.push(`Log-Id: ${logId}`);
  });
  const { handle, directRouteOf, serveChannel } = createHandlers(edge);
  const serverOptions = {
    IncomingMessage: ClientRequest,
    ServerResponse: ClientResponse,
    maxHeaderSize: limits.maxHeaderBytes,
    headersTimeout: limits.headersTimeoutMs,
    // There is no overall timeout: a large body may take as long as it keeps making progress (request/body.ts).
    requestTimeout: 0,
    connectionsCheckingInterval: checkMs,
    keepAliveTimeout: limits.keepAliveMs,
    requireHostHeader: true,
  };
  const listener: Listener = new Listener(serverOptions, options.certificate);
  const { server } = listener;
  server.maxConnections = limits.maxConnections + limits.maxSurplus;
  const surplus = new WeakSet<Socket>();

  const takeOver = listener.onEnter((socket) => {
    const heard = connections.enter(socket);
    // Node accepts one connection per iteration of the event loop, and more may be waiting.
    edge.longTurns.postponeNextTurn();
    if (connections.size <= limits.maxConnections) return plainPosts.enter(socket, heard);
    takeOver(socket);
    surplus.add(socket);
    setTimeout(() => socket.destroy(), 1000).unref();
  });
  const plainPosts = new PlainPosts({
    keepAliveMs: limits.keepAliveMs,
    silentMs: limits.headersTimeoutMs,
    checkMs,
    maxHeaderBytes: limits.maxHeaderBytes,
    take: () => !connections.isLeaving && admission.enter(),
    routeOf: directRouteOf,
    serve: (route, request, answer, body) => {
      void edge.turns.run(() => route(request, answer, body));
    },
    served: () => admission.leave(),
    handOver: (socket) => connections.handOver(socket, takeOver),
    silent: (socket) => answerRaw(socket, 'REQUEST_TIMEOUT'),
  });
  const onRequest = (req: IncomingMessage, res: ServerResponse): void => {
    if (surplus.has(req.socket)) {
      if (isEventSource(req.headers)) return refuseUnprocessed(res, new HttpError('TOO_MANY_CONNECTIONS'), true);
      // Health checks are still answered, or a load balancer would remove a node that is merely full.
      if (!isHealth(req)) return answerRaw(req.socket, 'TOO_MANY_CONNECTIONS');
      res.shouldKeepAlive = false;
    }
    if (!connections.hear(req, res)) return;
    const why = admission.take(req, res, () => {
      void edge.turns.run(() => {
        // Skip requests whose client has disconnected in the meantime.
        if (!req.socket.destroyed) handle(req, res);
      });
    });
    if (why === null) return;
    edge.metrics.observe('surplus', 503, 0, false);
    refuseUnprocessed(res, new HttpError('OVERLOADED', why.detail), why.closes);
  };
  server.on('request', onRequest);
  serveUpgrades(server, onRequest);
  // A client that sends `Expect: 100-continue` receives `100 Continue` when the route reads the body, or is refused before that.
  server.on('checkContinue', onRequest);
  // Node would send its own 417. Our guard responds in our error format instead.
  server.on('checkExpectation', onRequest);
  const broken = new WeakSet<object>();
  server.on('clientError', (error: NodeJS.ErrnoException, given) => {
    if (broken.has(given)) return; // Node reports the error again for every further chunk.
    broken.add(given);
    const socket = given as Socket;
    const isPlain = error.code === 'ERR_SSL_HTTP_REQUEST';
    answerAfterPending((isPlain && listener.plainSocketOf(socket)) || socket, codeOf(error));
  });

  let pulseTimer: NodeJS.Timeout | undefined;
  const awaitPulse = (): void => {
    pulseTimer = setTimeout(pulse, msUntilPulse(performance.now())).unref();
  };
  const pulse = (): void => {
    awaitPulse();
    const { peers, isResting } = edge.node.status();
    edge.eventLoop.restingMs = peers.length === 0 ? pulseMs : isResting ? restingHeartbeatMs : null;
    incidentHistory.pulse();
    groupMonitor.pulse();
    edge.feed.pulse();
    if (access.hasSeenSession) closeRevoked();
  };

  const listen = (): Promise<AddressInfo> =>
    new Promise((resolve, reject) => {
      server.once('error', reject);
      server.listen({ port: options.port, host: options.host ?? '127.0.0.1', backlog: 1024 }, () => {
        server.removeListener('error', reject);
        edge.eventLoop.watch((ms) => incidentHistory.paused(ms));
        awaitPulse();
        resolve(server.address() as AddressInfo);
      });
    });

  /** Closes the connections whose token or session has lost a right that they need, and returns their number. */
  const closeRevoked = (): number => {
    const revoked = [...edge.callSockets].filter((socket) => socket.hasRevokedCall);
    for (const socket of revoked) socket.terminate();
    return revoked.length + connections.closeWhere((call) => access.hasLostRight(call));
  };
  const useTokens = (tokens: readonly NamedToken[]): number => {
    access.replace(tokens);
    return closeRevoked();
  };
  const endLongLivedRequests = (): void => {
    edge.liveCalls.endAll();
    for (const stream of [...edge.streams, ...edge.callSockets]) stream.end();
    edge.feed.stop();
    edge.inspector?.stop();
    admission.release();
  };
  const leave = async (): Promise<void> => {
    // `server.close()` would close idle connections at once, and lose requests that are in flight on them.
    NetServer.prototype.close.call(server);
    connections.leave();
    const endsAt = performance.now() + limits.leaveMs;
    while (connections.size + edge.callSockets.size > 0 && performance.now() < endsAt) {
      endLongLivedRequests(); // A connection's last request may have opened another tail or stream.
      connections.closeQuiet(limits.quietMs);
      await new Promise((resolve) => setTimeout(resolve, sweepMs));
    }
  };
  const stop = (): Promise<void> =>
    new Promise((resolve) => {
      clearTimeout(pulseTimer);
      edge.eventLoop.stop();
      incidentHistory.stop();
      groupMonitor.stop();
      connections.leave();
      endLongLivedRequests();
      connections.closeSilent();
      listener.closeHandshakes();
      edge.bodyRoom.refuseAll(new HttpError('STOPPING'));
      for (const stream of edge.streams) stream.endWithin(0.8 * limits.stopGraceMs);
      // A connection becomes idle when its response ends, so we check repeatedly.
      const sweep = setInterval(() => {
        server.closeIdleConnections();
        plainPosts.closeIdle();
      }, sweepMs);
      const end = setTimeout(() => {
        server.closeAllConnections();
        connections.closeAll(); // Node's server no longer tracks WebSockets.
      }, limits.stopGraceMs);
      server.close(() => {
        clearInterval(sweep);
        clearTimeout(end);
        resolve();
      });
    });

  return {
    server,
    listen,
    serveChannel,
    useCertificate: (certificate) => listener.use(certificate),
    useTokens,
    leave,
    stop,
  };
}

/** Refuses a request without processing it. The response follows any that are pending on the connection. */
function refuseUnprocessed(res: ServerResponse, refusal: HttpError, closes: boolean): void {
  const isTail = isEventSource(res.req.headers);
  const body = isTail ? retryEventOf(refusal) : `${refusal.toJson(true)}\n`;
  res.writeHead(isTail ? 200 : refusal.status, {
    'Content-Type': isTail ? eventStreamType : jsonType,
    'Content-Length': Buffer.byteLength(body),
    // The origin has not been checked, but this response contains nothing secret.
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
  if (error.code === 'HPE_INVALID_URL') return 'MALFORMED_URL'; // Node rejects URLs that are not percent-encoded.
  return 'MALFORMED_REQUEST';
}

/** Sends the error after the responses to earlier complete requests. Those may have succeeded, so it must not pass for theirs. */
function answerAfterPending(socket: Socket, code: ErrorCode): void {
  const answer = answerDue(socket);
  if (answer?.req.complete) answer.once('close', () => answerAfterPending(socket, code));
  else answerRaw(socket, code);
}

/** Writes an error directly to the socket, when there is no request object to respond to. */
function answerRaw(socket: Socket, code: ErrorCode): void {
  // We cannot send a response in the middle of another one.
  const answer = answerDue(socket);
  if (!socket.writable || answer?.headersSent) {
    socket.destroy();
    return;
  }
  const refusal = new HttpError(code);
  const body = `${refusal.toJson(true)}\n`;
  const { retryAfterMs } = refusal;
  const again = retryAfterMs === undefined ? '' : `\r\nRetry-After: ${Math.ceil(retryAfterMs / 1000)}`;
  const head = `HTTP/1.1 ${refusal.status} ${STATUS_CODES[refusal.status]}\r\nContent-Type: ${jsonType}\r\nContent-Length: ${Buffer.byteLength(body)}`;
  socket.end(`${head}${again}\r\nX-Content-Type-Options: nosniff\r\nConnection: close\r\n\r\n${body}`);
  // Wait only briefly for the client to close its side.
  setTimeout(() => socket.destroy(), 1000).unref();
}
