/**
 * The program of an embedded node's worker thread. sharedNode.ts starts it.
 *
 * Normally it runs the node. If another thread of this process does so already, it stands by: its clients use that node, and when
 * that one stops, it starts the node itself and tells them the new address.
 */
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Keep } from '../../actors/protocol/membership/changes.ts';
import { thisProcess } from '../../storage/folderLock.ts';
import { answerCalls, notify } from '../thread/answerCalls.ts';
import { type Access, isReady, readAccess } from './access.ts';
import { Loopback } from './loopback.ts';
import type { Place } from './nodeConfig.ts';
import { type Refusal, startOwnNode } from './ownNode.ts';

/** A stuck disk must not block `close()`. */
const stopDeadlineMs = 10_000;
const retryMs = 25;
/** An embedded node writes its access file just after it has taken the lock. */
const maxTriesWithoutAccess = 200;

let access: Access | undefined;
let stopNode: (() => Promise<void>) | undefined;

/** An uncaught exception ends the thread, which closes the node's files and releases its lock. */
function endThread(reason: string): void {
  process.nextTick(() => {
    throw new Error(reason);
  });
}

async function open(place: Place): Promise<Access | Refusal> {
  for (let triesWithoutAccess = 0; triesWithoutAccess < maxTriesWithoutAccess; await sleep(retryMs)) {
    const outcome = await startOwnNode(place, endThread);
    if (outcome.kind === 'refused') return outcome;
    if (outcome.kind === 'started') {
      stopNode = outcome.stop;
      access = outcome.access;
      return access;
    }
    const found = readAccess(place.dir);
    if (found?.host !== thisProcess) triesWithoutAccess++;
    else if (isReady(found)) {
      standBy(place, found);
      access = found;
      return access;
    }
  }
  return {
    code: 'FOLDER_IN_USE',
    message: `${place.dir} is in use by a node that this process has started with serve()`,
  };
}

/** An idle connection ends when the node stops. The node also closes it from time to time, which only costs us another look. */
function standBy(place: Place, { url }: Access): void {
  const socket = connect(Number(new URL(url).port), '127.0.0.1').resume();
  socket.on('error', () => {});
  socket.on('close', async () => {
    await sleep(retryMs);
    const outcome = await open(place);
    if ('code' in outcome) endThread(outcome.message);
    else notify(outcome);
  });
}

const calls = {
  open,
  /** It goes through the API, because the node may be in another thread. */
  async keep(keep: Keep): Promise<void> {
    const { url, token } = access as Access;
    const headers = { 'Content-Type': 'application/json', ...(token && { Authorization: `Bearer ${token}` }) };
    const loopback = new Loopback();
    const answer = await loopback.fetch(`${url}/cluster`, { method: 'PATCH', headers, body: JSON.stringify({ keep }) });
    const { error, detail } = Object(await answer.json().finally(() => loopback.close()));
    if (!answer.ok) throw new Error(detail ?? error);
  },
  async stop(): Promise<void> {
    await Promise.race([stopNode?.(), sleep(stopDeadlineMs)]);
  },
};
export type NodeCalls = typeof calls;

answerCalls(calls);
