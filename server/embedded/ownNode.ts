/** Starts the node of a folder in the current thread. It is the only voter of its cluster, and has no port for peers. */

import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { release } from '../../client/copies.ts';
import { asRecord, errorCode } from '../../protocol/unknown.ts';
import { explainDiskError } from '../../storage/diskErrors.ts';
import { FolderLocked, thisProcess } from '../../storage/lock/lock.ts';
import { messageOf } from '../messageOf.ts';
import { type StartedNode, startNode } from '../node/startNode.ts';
import { untilWritable } from '../writable.ts';
import { type Access, accessFileIn, type Starting, writeAccess } from './access.ts';
import type { LeaseKeeper } from './leaseKeeper.ts';
import { endLeasesOfOldHost } from './migration/hostWorkers.ts';
import { configOf, type Place } from './nodeConfig.ts';
import type { Obstacle } from './obstacles.ts';
import { stoppingIn, withdrawStop } from './stopNotes.ts';
import { warnIfDiskIsSmall, warningsOf } from './warnings.ts';

export interface OwnNode extends Pick<StartedNode, 'stop' | 'findLoss' | 'abandon' | 'serveChannel'> {
  readonly access: Access;
}

const clusterHint = 'Start its node with `distributed-log node`, and use connect() instead of openLog().';
const damageHint = (dir: string): string =>
  `Restore a backup into a new folder. Or keep the log up to the damage: distributed-log rescue ${dir}`;
/** Another instance has just won the lock, and the next look at the folder shows which. */
const lostRaceMs = 5_000;
/** All guests wait while their node stops, so one that is blocked must not prolong that. A call that is cut off is repeated. */
const briefDraining = { leaveMs: 150, stopGraceMs: 100 };

/** `failed` is called if the node cannot go on, and must end the thread. If it rejects, `obstacleOf` explains the error. */
export async function startOwnNode(
  place: Place,
  ids: Pick<Starting, 'opening' | 'folder'>,
  keeper: LeaseKeeper,
  failed: (reason: string) => void,
): Promise<OwnNode> {
  const { dir, port, sharing, compaction } = place;
  const token = place.token ?? randomBytes(24).toString('base64url');
  const starting = { host: thisProcess, release, sharing, compaction, ...ids };
  let announced: Access | Starting = starting;
  const options = {
    isEmbedded: true,
    leaseHolders: keeper,
    draining: sharing === 'processes' ? briefDraining : undefined,
    companion: { write: () => writeAccess(dir, announced), isMissing: () => !existsSync(accessFileIn(dir)) },
  };
  const config = configOf(place, token);
  const node = await startNode(config, warningsOf(place.dir), { failed }, options);
  try {
    warnIfDiskIsSmall(dir, config.segmentBytes);
    await prepare(node, place);
    await endLeasesOfOldHost(dir, node.facade.streams);
    const stopping = stoppingIn(dir);
    const holders = await keeper.start(node.facade.streams);
    for (const instance of stopping) if (!holders.has(instance)) withdrawStop(dir, instance);
    const url = `http://127.0.0.1:${node.port}`;
    const access = { ...starting, url, token, hasPort: port !== undefined, logId: node.facade.logId() };
    announced = access;
    writeAccess(dir, access);
    return { ...node, access };
  } catch (error) {
    await node.stop();
    throw error;
  }
}

class PartOfCluster extends Error {}
class Damaged extends Error {}

async function prepare({ facade }: StartedNode, { dir, sharing }: Place): Promise<void> {
  const outcome = await untilWritable(facade, () => false);
  if (outcome === 'hasPeers') throw new PartOfCluster('it is the folder of a node that has peers');
  if (outcome === 'late') throw new Error('the node did not become writable in time. Check the disk');
  // A program would take what is left for the whole log. A command can still save that.
  if (sharing !== 'command' && facade.status().identityTrouble === 'DAMAGED')
    throw new Damaged('it is damaged, and has lost entries');
  // Its calls say why. Reads work meanwhile, and so do the commands that free up space on a full disk.
  if (outcome === 'refuses')
    warningsOf(dir).write('warn', 'not_writable', `the log takes no writes. See: distributed-log status --dir ${dir}`);
}

export function obstacleOf(error: unknown, { dir, port }: Place): Obstacle {
  const causes = causesOf(error);
  const locked = causes.find((cause) => cause instanceof FolderLocked);
  if (locked) return { code: 'FOLDER_IN_USE', message: locked.message, patienceMs: locked.isForeign ? 0 : lostRaceMs };
  if (causes.some((cause) => errorCode(cause) === 'EADDRINUSE')) {
    const message = `port ${port} is taken: stop the process that uses it, or choose another \`port\``;
    return { code: 'PORT_IN_USE', message };
  }
  const reason =
    'syscall' in asRecord(error) ? explainDiskError(error as NodeJS.ErrnoException, dir) : messageOf(error);
  const message = `the log in ${dir} cannot be opened: ${reason}`;
  if (error instanceof Damaged) return { code: 'NODE_FAILED', message, hint: damageHint(dir) };
  return { code: 'NODE_FAILED', message, ...(error instanceof PartOfCluster && { hint: clusterHint }) };
}

const causesOf = (error: unknown): unknown[] => (error instanceof Error ? [error, ...causesOf(error.cause)] : []);
