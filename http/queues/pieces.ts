/** Reads many jobs for one response, with a bound on the reads in progress and on the size of the response. */
import type { AnswerTurn } from '../load/answerTurn.ts';
import { pieceBytes } from '../load/limits.ts';

const maxReadsAtOnce = 32;

/** Resolves with the JSON of the first jobs, up to the one that fills about a megabyte. `bytesOf` estimates how much a job's read takes. */
export async function readPiece<Job>(
  turn: AnswerTurn,
  jobs: readonly Job[],
  bytesOf: (job: Job) => number,
  read: (job: Job) => Promise<string>,
): Promise<string[]> {
  const texts: string[] = [];
  for (let bytes = 0; texts.length < jobs.length;) {
    const batch: Job[] = [];
    let expectedBytes = 0;
    for (const job of jobs.slice(texts.length, texts.length + maxReadsAtOnce)) {
      batch.push(job);
      expectedBytes += bytesOf(job);
      if (expectedBytes >= pieceBytes) break;
    }
    await turn.expect(bytes + expectedBytes);
    for (const text of await Promise.all(batch.map(read))) {
      texts.push(text);
      bytes += Buffer.byteLength(text);
      if (bytes >= pieceBytes) return texts;
    }
  }
  return texts;
}
