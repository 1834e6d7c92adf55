/**
 * The composition root of a node: creates the real ports for disk, peers and clients, starts everything in order, and closes it
 * in reverse order. No other file knows all the parts.
 *
 *   folder lock > peer port > node > client port > serving > stopping
 *
 * If `DATA_MARKER` names a file, nothing is written unless the data directory contains it. Otherwise the empty mount point of a
 * missing disk would start as a voter that has forgotten everything.
 */
import { randomInt, randomUUID } from 'node:crypto';
import { accessSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { createNode } from '../../actors/node.ts';
import { inspectActors } from '../../actors/observer/inspection.ts';
import type { Clock, LeaseHolders } from '../../actors/ports.ts';
import type { AgreedClock } from '../../actors/runtime/agreedClock.ts';
import { streamSizes } from '../../database/schema/limits.ts';
import { IncidentHistory } from '../../diagnosis/incidents/incidentHistory.ts';
import { historyResponder } from '../../diagnosis/incidents/recalled.ts';
import { createHttpServer, type HttpServer } from '../../http/server.ts';
import { openStore } from '../../storage/archive/open.ts';
import { explainDiskError } from '../../storage/diskErrors.ts';
import { fileDisk, makeFolder } from '../../storage/fileDisk.ts';
import { fileSystemAt } from '../../storage/fileSystem.ts';
import { holdFolder } from '../../storage/lock/heldFolder.ts';
import { logInMemory } from '../../storage/memoryDisk.ts';
import type { RefusedHandshake } from '../../transport/refusals.ts';
import { WebSocketLinks } from '../../transport/webSocketLinks.ts';
import { NodeChaos } from '../chaos/chaos.ts';
import { CuttableLinks } from '../chaos/cuttableLinks.ts';
import { type Config, hasToken, loopbackSecret } from '../config.ts';
import { emptyLogWarning, isBound, ownerOf } from '../dataFolders.ts';
import type { Logger } from '../logging/logger.ts';
import { messageOf } from '../messageOf.ts';
import { release } from '../release.ts';
import { StartFault } from '../startFault.ts';
import { untilLeading } from '../writable.ts';
import { objectionOfArchive } from './archivedLog.ts';
import { CredentialFiles, clearTextWarning } from './credentialFiles.ts';
import { HistoryInFolder } from './historyFile.ts';
import { roomForClients } from './openFiles.ts';
import { noFailpoints, noLinks, realClock, realRandom, realWallClock } from './realPorts.ts';
import type { NodeListeners, Serving } from './serving.ts';

/** The log of a node without peers, such as an embedded one, starts this small. */
const firstSegmentBytes = 512 * 1024;

export interface StartedNode extends Serving, Pick<HttpServer, 'serveChannel'> {
  /** The port for clients. The system has chosen it if the configuration says 0. */
  readonly port: number;
  /** Why the node has failed, or undefined if it has not. */
  failure(): string | undefined;
  /** Why the node no longer has its folder, or undefined if it has. By itself, an idle node looks only once a second. */
  findLoss(): Error | undefined;
  /** Call this before ending the node's thread, if `stop` has not finished. */
  abandon(): void;
}

/** Only programs on the same machine reach an embedded node, so slow clients are not worth a wake-up every second. */
const rareChecks = { checkMs: 10_000 };

export interface StartOptions {
  readonly clock?: Clock | undefined;
  /** Whether `openLog` runs the node. It then checks by itself that the folder has no peers. */
  readonly isEmbedded?: boolean;
  readonly leaseHolders?: LeaseHolders;
  /** How long the node waits for its clients when it stops. */
  readonly draining?: { readonly leaveMs: number; readonly stopGraceMs: number } | undefined;
  /** A file that tells other processes about this node. It is written once the folder is locked, and again if it is deleted. */
  readonly companion?: { write(): void; isMissing(): boolean };
}

/**
 * Starts the node, and resolves as soon as it listens. Only a single node reads its log first. On failure it closes what it had opened, and
 * rejects with a `StartFault`.
 */
export async function startNode(
  config: Config,
  logger: Logger,
  on: NodeListeners,
  { clock = realClock, isEmbedded = false, leaseHolders, draining, companion }: StartOptions = {},
): Promise<StartedNode> {
  const hasPeerPort = !config.isSingle;
  const closers: (() => unknown)[] = [];
  /** Closes everything in reverse order. A failure is logged and does not keep the rest open. */
  const close = async (): Promise<void> => {
    for (const closer of closers.splice(0).reverse()) {
      try {
        await closer();
      } catch (error) {
        logger.write('warn', 'close_failed', messageOf(error));
      }
    }
  };
  const refuse = async (event: string, message: string): Promise<never> => {
    await close();
    throw new StartFault(event, message);
  };
  const step = async <T>(event: string, act: () => T | Promise<T>, advice: string): Promise<T> => {
    try {
      return await act();
    } catch (error) {
      await close();
      throw new StartFault(event, `${messageOf(error)}${advice}`, { cause: error });
    }
  };

  const capacity = await step('files_too_few', () => roomForClients(config.maxConnections, config.peers.length), '');
  if (capacity.maxConnections < config.maxConnections) {
    const message = `client connections are limited to ${capacity.maxConnections} instead of ${config.maxConnections} (MAX_CONNECTIONS), because the open file limit is too low (ulimit -n)`;
    logger.write('warn', 'connections_limited', message, { ...capacity });
  }
  const credentials = await step('settings_refused', () => new CredentialFiles(config, logger.module('http')), '');
  closers.push(() => credentials.stop());
  const warning = clearTextWarning(config);
  if (warning !== undefined) logger.write('warn', 'tokens_in_clear', warning);
  const warn = (message: string): void => logger.write('warn', 'archive_bucket_settings', message);
  const archive = await step(
    'archive_refused',
    () => (config.archive ? openStore(config.archive.location, config.archive.env, { warn }) : undefined),
    '',
  );
  closers.push(() => archive?.close());
  const { dataMarker, dataDir } = config;
  const onDisk = async <T>(act: () => T | Promise<T>): Promise<T> => {
    try {
      return await act();
    } catch (error) {
      throw new Error(explainDiskError(error as NodeJS.ErrnoException, dataDir), { cause: error });
    }
  };
  if (dataMarker !== null) {
    await step(
      'data_disk_missing',
      () => onDisk(() => accessSync(resolve(dataDir, dataMarker))),
      `. DATA_MARKER requires this file: is the disk for ${dataDir} mounted? On a new disk, create the file yourself`,
    );
  }
  const owner = ownerOf(dataDir) ?? config.nodeId;
  const mustBeAlone = config.isSingle && !isEmbedded;
  const refuseMember = (): Promise<never> =>
    refuse(
      'data_folder_refused',
      `${dataDir} belongs to node ${owner} of a cluster, so it cannot run as a single node. Set NODE_ID=${owner} and that cluster's PEERS`,
    );
  if (mustBeAlone && owner !== config.nodeId) await refuseMember();
  const isNamedById = basename(dataDir) === `${config.nodeId}`;
  const emptyLog = isNamedById && emptyLogWarning(dirname(dataDir), [config.nodeId, ...config.voters]);
  if (emptyLog) {
    const message = `${emptyLog}. To go on with that, start the node with its old NODE_ID`;
    if (config.isDataDirDefault) await refuse('other_data_found', `${message}. To begin a new log, set DATA_DIR`);
    logger.write('warn', 'other_data_found', message);
  }
  // Only the lowest id founds a cluster (R25).
  const mayFound = config.nodeId === Math.min(...config.voters) && !isBound(dataDir);
  const objectionToFounding = archive && mayFound ? await objectionOfArchive(archive) : null;
  // A node with peers may still find their cluster. One without peers leaves its folder empty, for the restore.
  if (objectionToFounding && config.peers.length === 0) await refuse('archive_refused', objectionToFounding);
  const failed = (reason: string): void => {
    folder.abandon();
    (on.failed ?? throwUncaught)(reason);
  };
  const folder = await step(
    'data_folder_refused',
    () =>
      onDisk(() => {
        makeFolder(dataDir);
        return holdFolder(dataDir, {
          log: logger,
          companion,
          // A program may delete the folder of a node that it has not stopped. That one fails only if it writes again.
          onLost: ({ kind, message }) => (kind !== 'deleted' || isEmbedded) && failed(message),
          survivesDeletion: config.memory,
        });
      }),
    '',
  );
  closers.push(() => folder.release());
  const fileSystem = fileSystemAt(dataDir);
  if (fileSystem.forgets !== null && !config.memory) {
    logger.write('warn', 'disk_may_forget', `a power cut may lose the data in ${dataDir}: ${fileSystem.forgets}`);
  }

  const links = new WebSocketLinks({
    self: config.nodeId,
    peers: new Map(config.peers.map((peer) => [peer.id, peer])),
    host: config.peerHost,
    port: config.peerPort,
    // A peer needs no token, so a node that has one never uses the public secret. Without a secret of its own, nobody can join it.
    secret: config.clusterSecret ?? (hasToken(config) ? randomUUID() : loopbackSecret),
    tls: config.peerTls,
    onRefused: (refused) => logger.write('warn', 'greeting_refused', wordsOf(refused), { ...refused }),
  });
  if (hasPeerPort) {
    await step('peer_port_refused', () => links.start(), ' (PEER_HOST, PEER_PORT)');
    closers.push(() => links.stop());
  }

  // The node will refuse another node's folder, which must then be as it was.
  const isForeign = owner !== config.nodeId;
  const historyFile = config.memory || isForeign ? null : new HistoryInFolder(folder, config.nodeId, logger);
  closers.push(() => historyFile?.close());
  let agreedClock: AgreedClock | undefined;
  const incidentHistory = new IncidentHistory({
    nodeId: config.nodeId,
    release,
    file: historyFile,
    now: () => (agreedClock ?? realWallClock).now(),
    isTimeAgreed: () => config.voters.length < 2 || agreedClock?.isAgreed === true,
  });
  const cuttable = config.chaos ? new CuttableLinks(links) : undefined;
  const flushLog = (): void => logger.flushSync();
  const chaos =
    cuttable && new NodeChaos({ nodeId: config.nodeId, links: cuttable, logger: logger.module('chaos'), flushLog });
  const disk = fileDisk(dataDir, fileSystem, {
    fence: folder.fence,
    onShortage: (error) =>
      logger.write(
        'warn',
        'files_exhausted',
        `the log must wait, although its disk is fine: ${explainDiskError(error)}`,
      ),
  });
  const node = createNode({
    nodeId: config.nodeId,
    voters: config.voters,
    about: { release, address: config.peerAddress },
    priority: config.priority,
    timing: config.timing,
    segmentBytes: config.segmentBytes,
    firstSegmentBytes: config.peers.length === 0 ? firstSegmentBytes : undefined,
    restsDisk: isEmbedded,
    streamLimits: config.streamLimits,
    streamSizes: { ...streamSizes, hashSeed: randomInt(2 ** 32) },
    memory: config.memory,
    compacts: config.compaction ?? true,
    autoVote: config.autoVote,
    showsActors: config.inspect !== 'off',
    objectionToFounding,
    ...(on.failed && { failed }),
    past: historyResponder(incidentHistory),
    ports: {
      clock,
      wallClock: realWallClock,
      random: realRandom,
      failpoints: noFailpoints,
      disk: config.memory ? logInMemory(disk) : disk,
      links: hasPeerPort ? (cuttable ?? links) : noLinks,
      archive,
      leaseHolders,
      log: incidentHistory.listening(logger),
    },
  });
  agreedClock = node.agreedClock;
  on.made?.(node.facade);

  const kill = (): void => {
    flushLog();
    process.kill(process.pid, 'SIGKILL');
  };
  const http = createHttpServer({
    node: node.facade,
    log: logger.module('http'),
    host: config.host,
    port: config.port,
    allowedOrigins: config.allowedOrigins,
    allowedHosts: config.allowedHosts ?? [],
    nodeUrls: config.nodeUrls,
    wrongSecretWith: () => links.wrongSecretWith,
    limits: {
      ...capacity,
      ...draining,
      keepAliveMs: config.keepAliveMs,
      longPollMs: config.longPollMs,
      ...(isEmbedded && rareChecks),
    },
    incidentHistory,
    apiToken: config.apiToken ?? undefined,
    tokens: credentials.tokens,
    refusedCredentials: () => credentials.refused,
    tokenFor: config.tokenFor,
    // During rotation there are two secrets. Sorting makes all nodes pick the same one.
    sessionSecret: config.clusterSecret?.split(' ').sort()[0],
    certificate: credentials.certificate,
    ...(chaos && { kill, chaos }),
    isEmbedded,
    showsActors: config.inspect !== 'off',
    ...(config.inspect === 'all' && { inspect: (take) => inspectActors(node.root, take) }),
  });
  credentials.server = http;
  // Listen before the node starts, so that /health can report that it is not ready yet.
  const { port } = await step('client_port_refused', () => http.listen(), '');
  closers.push(() => http.stop());
  node.start();
  closers.push(() => node.stop());
  // Drain while the node still leads or knows the leader, so that requests in flight complete instead of being refused.
  closers.push(() => http.leave());

  const stop = (): Promise<void> => {
    incidentHistory.stopping();
    return close();
  };
  const failure = (): string | undefined => {
    const { status, error } = node.root.getSnapshot();
    return status === 'error' ? messageOf(error) : undefined;
  };
  // Only its log says whether a node has peers.
  if (mustBeAlone && (await untilLeading(node.facade, () => failure() !== undefined)) === 'hasPeers')
    await refuseMember();
  return {
    facade: node.facade,
    port,
    serveChannel: http.serveChannel,
    stop,
    failure,
    findLoss: () => folder.findLoss(),
    abandon: () => folder.abandon(),
  };
}

function throwUncaught(reason: string): never {
  throw new Error(reason);
}

/** Describes a refused incoming handshake. The caller receives the reason too, and logs its own side. */
function wordsOf({ address, claimed, refusal }: RefusedHandshake): string {
  const who = claimed === null ? 'an unknown peer' : `a peer claiming to be node ${claimed}`;
  return `refused a connection from ${who} at ${address}: ${refusal}`;
}
