/**
 * Looks whether the log's files are still there and whole while the node writes (R-D3). If somebody has deleted, cut or overwritten
 * one, the next start sets aside everything after it, including all that the node acknowledges until then.
 *
 * A round opens a few segments, in rotation. It also reads one frame that was written before the previous round, because a file
 * that was overwritten with an older copy has its full length, and may have newer frames again.
 *
 * There is a round every five seconds.
 */

import { decodeFrameHeader, frameHeaderBytes, type Place, samePlace } from '../../../protocol/formats/record.ts';
import type { Disk, DiskFile } from '../../ports.ts';
import type { LogFile, LogFiles } from './logFiles.ts';
import { segmentName } from './segmentFiles.ts';

const segmentsPerRound = 16;

export interface PatrolledLog {
  /** Where the newest write began, or null before the first. */
  lastWrite(): Place | null;
  /** The oldest segment that is not trimmed. */
  first(): number;
  readonly files: LogFiles;
  /** False if the file has left the log, or is being exchanged. */
  isCurrent(file: LogFile): boolean;
}

export interface Finding {
  readonly segment: number;
  readonly why: string;
}
type Found = (finding: Finding | null) => void;

export class Patrol {
  readonly #disk: Disk;
  readonly #log: PatrolledLog;
  /** The newest write at the time of the previous round. */
  #witness: Place | null = null;
  #nextSegment = 0;

  constructor(disk: Disk, log: PatrolledLog) {
    this.#disk = disk;
    this.#log = log;
  }

  /** A round touches the disk only if the log has been written since the previous one. */
  round(done: Found): void {
    const witness = this.#witness;
    const newest = this.#log.lastWrite();
    this.#witness = newest;
    if (!newest || !witness || samePlace(newest, witness)) return done(null);
    const first = this.#log.first();
    const from = this.#nextSegment > newest.segment ? first : Math.max(first, this.#nextSegment);
    const files = this.#log.files.from(from, segmentsPerRound);
    const others = files.map(({ segment }) => segment).filter((segment) => segment <= newest.segment);
    this.#nextSegment = (others.at(-1) ?? newest.segment) + 1;
    this.#visit([...new Set([first, witness.segment, ...others])], witness, done);
  }

  #visit([segment, ...rest]: readonly number[], witness: Place, done: Found): void {
    if (segment === undefined) return done(null);
    const file = this.#log.files.get(segment);
    if (!file || !this.#log.isCurrent(file)) return this.#visit(rest, witness, done);
    // The newest file grows while it is being opened.
    const expected = { ...file };
    const judge = (fault: string | null): void => {
      // A trim or a rewrite may have taken the file meanwhile.
      if (fault === null || !this.#log.isCurrent(file)) this.#visit(rest, witness, done);
      else done({ segment, why: `the file ${segmentName(segment)} ${fault}` });
    };
    this.#disk.open(segmentName(segment), (opened) => {
      if (!opened.ok) return judge(opened.error.kind === 'missing' ? 'is missing' : null);
      findFault(opened.value, expected, segment === witness.segment ? witness : null, (fault) => {
        opened.value.close();
        judge(fault);
      });
    });
  }
}

function findFault(
  file: DiskFile,
  { end, compacted }: LogFile,
  frame: Place | null,
  done: (fault: string | null) => void,
): void {
  if (file.bytes < end) return done(`has been cut to ${file.bytes} bytes`);
  if (compacted) return done(file.bytes > end ? 'has been replaced with an older copy' : null);
  if (!frame) return done(null);
  file.read(frame.offset, frameHeaderBytes, (read) => {
    const isLost = read.ok && typeof decodeFrameHeader(read.value, 0, frame) === 'string';
    done(isLost ? 'lacks entries that it once held' : null);
  });
}
