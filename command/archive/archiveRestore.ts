/** `distributed-log archive restore [URL] DIR`: builds the data folder of a new cluster's first node from the archive (R69). */
import { accessSync } from 'node:fs';
import { resolve } from 'node:path';
import { type Before, lastIdAt } from '../../actors/restore/points.ts';
import { type Restored, restore } from '../../actors/restore/restore.ts';
import { parseTime } from '../../api/parsing/times.ts';
import { sizeOf } from '../../diagnosis/cluster/space/size.ts';
import { maxNodeId, type NodeId } from '../../protocol/epoch.ts';
import { Reader } from '../../server/config/reader.ts';
import { faultLines } from '../../server/config.ts';
import { realRandom } from '../../server/node/realPorts.ts';
import { readTextFile } from '../../server/textFile.ts';
import { explainDiskError } from '../../storage/diskErrors.ts';
import { fileDisk, makeFolder } from '../../storage/fileDisk.ts';
import { fileSystemAt } from '../../storage/fileSystem.ts';
import { type HeldFolder, holdFolder } from '../../storage/lock/heldFolder.ts';
import { Arguments, reportFaults } from '../shared/arguments.ts';
import { called } from '../shared/called.ts';
import type { Command } from '../shared/command.ts';
import { ExitError } from '../shared/exitError.ts';
import { locationOf, urlHelp, withArchive } from './archiveSource.ts';
import { warningsOf, wordsOfPoint, wordsOfProgress } from './archiveWords.ts';

const name = `${called} archive restore`;

export const archiveRestore: Command = {
  summary: 'restore a node from the archive',
  help: `${name} [URL] DIR [--before ID|TIME] [--node-id ID]

Fills the empty folder DIR with the log that a node had on disk, and makes that node the only voter of a new cluster. Older
history stays in the archive, where the new cluster reads it. Stop the old cluster first. The archive is not changed.

${urlHelp}

  --before ID|TIME      stop before this id, or before a time such as 2026-03-01T15:00:00Z (default: restore everything).
                        Messages in streams have no ids, so use a time for those.
  --node-id ID          the node that will run on DIR (default: NODE_ID)`,
  run: async (args, io) => {
    const given = new Arguments(args, {
      flags: [],
      values: ['before', 'node-id'],
      files: [0, Number.POSITIVE_INFINITY],
    });
    const [folder = '', url] = given.files.toReversed();
    if (given.files.length > 2) given.faults.push('too many arguments; accepted: URL and DIR');
    const lacksFolder = folder === '' || folder.includes('://');
    if (lacksFolder) given.faults.push('DIR: (nothing given); accepted: an empty or new folder, after the URL');
    const location = lacksFolder ? undefined : locationOf(url, given, io);
    const before = beforeOf(given);
    const reader = new Reader(io.env, readTextFile);
    const nodeId = nodeIdOf(given, reader);
    const segmentBytes = reader.integer('SEGMENT_MB', 32) * 1024 * 1024;
    const marker = reader.text('DATA_MARKER');
    given.faults.push(...faultLines(reader.faults));
    if (!location || nodeId === undefined || given.faults.length > 0)
      return reportFaults(name, given.faults, io.stderr);
    return withArchive(location, `${folder} is not restored`, io, async ({ source, timeline, progress, run }) => {
      const held = await takeFolder(folder, marker);
      const restored = await run(
        restore(source, {
          ...{ timeline, before, nodeId, segmentBytes },
          disk: fileDisk(folder, fileSystemAt(folder), { fence: held.fence, isSparse: true }),
          tolerated: ['lost+found', ...(marker === undefined ? [] : [marker])],
          random: realRandom,
          wallTime: Math.floor(Date.now() / 1000),
          onSurveying: (bytes, share) => progress.tell(() => wordsOfProgress('Finding what is live', bytes, share)),
          onProgress: (bytes, share) => progress.tell(() => wordsOfProgress('Restoring', bytes, share)),
          onChecking: (segment, last) => progress.tell(() => `Checking the folder: file ${segment} of ${last}`),
        }),
      ).finally(() => held.release());
      return [
        `Restored ${sizeOf(restored.bytes)} of the timeline ${timeline} into ${folder}.`,
        `There, ${wordsOfPoint(restored.last)}. The next message gets the id ${restored.nextId}.`,
        ...notesOf(restored, before),
        ...warningsOf(timeline, restored.end, restored.foreign),
        '',
        nextSteps(nodeId),
      ].join('\n');
    });
  },
};

/** A number is always an id. The restore refuses one that no message has, such as a Unix time. */
function beforeOf(given: Arguments): Before | null {
  const text = given.text('before');
  if (text === undefined) return null;
  const isNumber = /^\d+$/.test(text);
  if (isNumber && Number(text) >= 1 && Number.isSafeInteger(Number(text))) return { id: Number(text) };
  const ms = parseTime(text);
  if (ms !== undefined && ms > 0) return { seconds: ms / 1000 };
  given.refuse('before', 'a message id, or a time with its zone such as 2026-03-01T15:00:00Z');
  return null;
}

function nodeIdOf(given: Arguments, reader: Reader): NodeId | undefined {
  if (given.has('node-id')) return given.integer('node-id', { min: 1, max: maxNodeId });
  if (reader.text('NODE_ID') !== undefined) return reader.integer('NODE_ID', undefined);
  return given.refuse(
    'node-id',
    'the id of the node that will run on DIR, which is 1 for a single node',
    '(nothing given, and no NODE_ID)',
  );
}

/** Like a node, this writes nothing without the `DATA_MARKER` file, because the data disk may not be mounted. */
async function takeFolder(folder: string, marker: string | undefined): Promise<HeldFolder> {
  let hint = `. DATA_MARKER requires this file: is the disk for ${folder} mounted?`;
  try {
    if (marker !== undefined) accessSync(resolve(folder, marker));
    hint = '';
    makeFolder(folder);
    return await holdFolder(folder);
  } catch (error) {
    throw new ExitError('failed', explainDiskError(error as NodeJS.ErrnoException, folder) + hint);
  }
}

function notesOf({ last, next, fault, end }: Restored, before: Before | null): string[] {
  if (fault) return [`Warning: the restore ends at damage, because ${fault.message}.`];
  if (!next) return before ? ['The timeline ends before the point that you asked for, so all of it was restored.'] : [];
  const notes = [`The rest of the timeline is left out. At its end, ${wordsOfPoint(end)}.`];
  if (before && 'id' in before && last.nextId < before.id && lastIdAt(next) >= before.id)
    notes.push(
      `The ids from ${last.nextId} on are left out too, because they were committed together with ${before.id}.`,
    );
  return notes;
}

const nextSteps = (nodeId: NodeId): string => `Next:
  1. Make sure that no node of the old cluster runs again with its old folder. Those nodes would go on as a second cluster.
  2. Start node ${nodeId} on this folder, with the same ARCHIVE_URL as before. It is the only voter.
  3. Start the other nodes with empty folders, and with node ${nodeId} in their PEERS. They copy the log.
  4. Make them voters, unless AUTO_VOTE does it: ${called} voters LIST`;
