/** Starts the node of a folder in the current thread. It is the only voter of its cluster, and has no port for peers. */
import { randomBytes } from 'node:crypto';
import { formatOfTrims } from '../../actors/protocol/membership/changes.ts';
import { FolderLocked, thisProcess } from '../../storage/folderLock.ts';
import { messageOf } from '../messageOf.ts';
import { problemsOnStderr } from '../problemsOnStderr.ts';
import { type StartedNode, startNode } from '../startNode.ts';
import { untilLeading, untilWritable } from '../writable.ts';
import { type Access, writeAccess } from './access.ts';
import { endLeasesOf } from './goneLeases.ts';
import { forgetWorkers, goneWorkersIn } from './hostWorkers.ts';
import { configOf, type Place } from './nodeConfig.ts';

export interface Refusal {
  readonly code: 'FOLDER_IN_USE' | 'PORT_IN_USE' | 'NODE_FAILED';
  readonly message: string;
  readonly hint?: string;
}

export type StartOutcome =
  | { readonly kind: 'started'; readonly access: Access; stop(): Promise<void> }
  /** Another thread of this process has locked the folder. */
  | { readonly kind: 'shared' }
  | ({ readonly kind: 'refused' } & Refusal);

const clusterHint = 'Start its node with `distributed-log node`, and use connect() instead of openLog().';

/** `failed` is called if the node cannot go on, and must end the thread. */
export async function startOwnNode(place: Place, failed: (reason: string) => void): Promise<StartOutcome> {
  const token = place.port === undefined ? randomBytes(24).toString('base64url') : undefined;
  let node: StartedNode | undefined;
  try {
    node = await startNode(configOf(place, token), problemsOnStderr, { failed }, { hasPeerPort: false });
    writeAccess(place.dir, { host: thisProcess });
    await prepare(node, place.dir);
    const access = { host: thisProcess, url: `http://127.0.0.1:${node.port}`, token, logId: node.facade.logId() };
    writeAccess(place.dir, access);
    return { kind: 'started', access, stop: node.stop };
  } catch (error) {
    await node?.stop();
    return outcomeOf(error, place);
  }
}

class PartOfCluster extends Error {}

async function prepare({ facade }: StartedNode, dir: string): Promise<void> {
  const ending = await untilLeading(facade);
  // An earlier release may have left an empty log without a format for jobs, which would wait for an operator's `upgrade` (R40).
  const { format } = facade.cluster();
  if (!ending && format.agreed < formatOfTrims && facade.status().lastId === 0)
    await facade.order({ revision: null, change: { format: format.known } });
  const outcome = ending ?? (await untilWritable(facade, () => false));
  if (outcome === 'hasPeers') throw new PartOfCluster('it is the folder of a node that has peers');
  if (outcome === 'late') throw new Error('the node did not become writable in time. Check the disk');
  // Its calls say why. Reads work meanwhile, and so do the commands that make room on a full disk.
  if (outcome === 'refuses')
    problemsOnStderr.write('warn', 'not_writable', `the log takes no writes. See: distributed-log status --dir ${dir}`);
  const gone = goneWorkersIn(dir, thisProcess);
  if (!gone) return;
  await endLeasesOf(gone, facade);
  forgetWorkers(dir);
}

function outcomeOf(error: unknown, { dir, port }: Place): StartOutcome {
  const causes = causesOf(error);
  const locked = causes.find((cause) => cause instanceof FolderLocked);
  if (locked?.holder === thisProcess) return { kind: 'shared' };
  if (locked) {
    const hint =
      'One process at a time can open a log. For several, give that one the option `port`, and connect() to it.';
    return { kind: 'refused', code: 'FOLDER_IN_USE', message: locked.message, hint };
  }
  if (causes.some((cause) => Object(cause).code === 'EADDRINUSE')) {
    const message = `port ${port} is taken: stop the process that uses it, or choose another \`port\``;
    return { kind: 'refused', code: 'PORT_IN_USE', message };
  }
  const message = `the log in ${dir} cannot be opened: ${messageOf(error)}`;
  return {
    kind: 'refused',
    code: 'NODE_FAILED',
    message,
    ...(error instanceof PartOfCluster && { hint: clusterHint }),
  };
}

const causesOf = (error: unknown): unknown[] => (error instanceof Error ? [error, ...causesOf(error.cause)] : []);
