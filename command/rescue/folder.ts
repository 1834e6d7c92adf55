/** Opens the data directory of a stopped node, and holds its lock until `close` is called or the process exits. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { openSurvivor, type Survivor } from '../../actors/store/survivor.ts';
import { identityName } from '../../protocol/formats/fileNames.ts';
import { run, type Task } from '../../protocol/task.ts';
import { realRandom } from '../../server/node/realPorts.ts';
import { explainDiskError } from '../../storage/diskErrors.ts';
import { fileDisk } from '../../storage/fileDisk.ts';
import { fileSystemAt } from '../../storage/fileSystem.ts';
import { holdFolder } from '../../storage/lock/heldFolder.ts';
import { ExitError } from '../shared/exitError.ts';

export interface StoppedNode extends Omit<Survivor, 'rescue'> {
  rescue(nextId: number): Promise<void>;
  close(): Promise<void>;
}

const unsettled = 'The log is rescued, but its new files could not be put in place';

const resultOf = <T>(task: Task<T>): Promise<T> => new Promise((resolve) => run(task, resolve));

/** Rejects with a message for the user if this is not the data directory of a stopped node. */
export async function openFolder(folder: string, segmentBytes: number): Promise<StoppedNode> {
  if (!existsSync(join(folder, identityName))) throw new Error('this is not a data folder: it has no identity file');
  const held = await holdFolder(folder).catch((error: Error) => {
    throw new Error(explainDiskError(error, folder), { cause: error });
  });
  try {
    const disk = fileDisk(folder, fileSystemAt(folder), { fence: held.fence });
    const survivor = await resultOf(openSurvivor({ disk, random: realRandom, segmentBytes }));
    if ('reason' in survivor) throw new Error(survivor.reason);
    const rescue = async (nextId: number): Promise<void> => {
      const wallTime = Math.floor(Date.now() / 1000);
      const failure = await resultOf(survivor.rescue({ nextId, wallTime, random: realRandom }));
      if (failure?.isRescued)
        throw new ExitError('partly', `${unsettled}: ${failure.reason}. The node does that when it starts.`);
      if (failure) throw new Error(failure.reason);
    };
    return { ...survivor, rescue, close: () => held.release() };
  } catch (error) {
    await held.release();
    throw error;
  }
}
