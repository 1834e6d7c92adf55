/** Opens the data directory of a stopped node, and holds its lock until `close` is called or the process exits. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Disk } from '../../actors/ports.ts';
import { identityName } from '../../actors/protocol/formats/fileNames.ts';
import type { Identity } from '../../actors/protocol/formats/identityRecord.ts';
import { LogicalLog } from '../../actors/protocol/logicalLog.ts';
import { leapFrom } from '../../actors/protocol/membership/rescue.ts';
import { IdentityFile } from '../../actors/store/identityFile.ts';
import { beginRescue } from '../../actors/store/rescue.ts';
import { recoverNode } from '../../actors/store/startup.ts';
import { noFailpoints, realRandom } from '../../server/node/realPorts.ts';
import { explainDiskError } from '../../storage/diskErrors.ts';
import { fileDisk } from '../../storage/fileDisk.ts';
import { fileSystemAt } from '../../storage/fileSystem.ts';
import { holdFolder } from '../../storage/lock/heldFolder.ts';

export interface StoppedNode {
  readonly identity: Identity;
  readonly log: LogicalLog;
  /** The id of the newest message, or 0 if there is none. */
  readonly lastId: number;
  /** The id of the newest message that is known to be committed. */
  readonly sureId: number;
  /** The default id for the first message after the rescue. */
  readonly nextId: number;
  rescue(nextId: number): Promise<void>;
  close(): Promise<void>;
}

/** Returns the id of the message before `nextId`, skipping the gap that an earlier rescue left. */
function idBefore(nextId: number, { configurations: { newest } }: LogicalLog): number {
  return (nextId === newest.gap.nextId ? newest.gap.firstId : nextId) - 1;
}

const memberOf = (disk: Disk): Promise<Identity> =>
  new Promise((resolve, reject) => {
    const file = new IdentityFile(disk);
    file.read((outcome) => {
      file.close();
      if (outcome.kind === 'found' && outcome.identity.clusterId !== null) return resolve(outcome.identity);
      const why =
        outcome.kind === 'failed' ? outcome.error.message : outcome.kind === 'lost' ? outcome.why : 'it is new';
      reject(new Error(`it does not contain the log of a cluster: ${why}`));
    });
  });

/** Rejects with a message for the user if this is not the data directory of a stopped node. */
export async function openFolder(folder: string, segmentBytes: number): Promise<StoppedNode> {
  if (!existsSync(join(folder, identityName))) throw new Error('this is not a data folder: it has no identity file');
  const held = await holdFolder(folder).catch((error: Error) => {
    throw new Error(explainDiskError(error, folder), { cause: error });
  });
  try {
    const disk = fileDisk(folder, fileSystemAt(folder), { fence: held.fence });
    const { nodeId, membership: voters } = await memberOf(disk);
    return await new Promise((resolve, reject) => {
      const rest = { random: realRandom, failpoints: noFailpoints, log: { write: () => {} }, memory: false };
      const keyMemory = { volumes: 1, marks: 1, lastMs: 0 }; // No client writes here, so deduplication can be minimal.
      recoverNode({ ...rest, nodeId, voters, disk, segmentBytes, tailBytes: 0, keyMemory }, (outcome) => {
        if (outcome.kind === 'failed') return reject(new Error(outcome.reason));
        const { queue, recovered } = outcome;
        const log = new LogicalLog(recovered.log, 0, recovered.identity.roster);
        if (log.last.index === 0) return reject(new Error('its log is empty: there is nothing to rescue'));
        resolve({
          identity: recovered.identity,
          log,
          lastId: idBefore(log.nextId, log),
          sureId: idBefore(log.lastCommittedId + 1, log),
          nextId: leapFrom(log.nextId),
          rescue: (nextId) =>
            new Promise((done, fail) => {
              const wish = { nextId, wallTime: Math.floor(Date.now() / 1000), random: realRandom };
              beginRescue(queue, recovered, wish, (saved) =>
                saved.kind === 'saved' ? done() : fail(new Error(saved.error.message)),
              );
            }),
          close: () => held.release(),
        });
      });
    });
  } catch (error) {
    await held.release();
    throw error;
  }
}
