/** With a seeded bug (../../simulation/bugs/mutant.ts), `node play.ts` prints what notices it first. */
import { keptAppend, type StreamRequest } from '../../../database/schema/requests.ts';
import { decodeImage, encodeImage } from '../../../database/table/image.ts';
import { miscountsOf } from '../../support/tableAudit.ts';
import { Leader } from './leader.ts';

/** Adds three jobs, leases two, and sets a timer on the last. */
function play(leader: Leader): void {
  const write = (head: StreamRequest, ...texts: string[]): void =>
    leader.write({ head, messages: texts.map((text) => Buffer.from(text)) });
  for (const id of 'cab') write(keptAppend(`jobs/q/${id}`), '{}');
  for (const worker of 'vw') write({ kind: 'claim', group: leader.group, worker, max: 1 });
  write(keptAppend('jobs/q/b', { timers: [{ name: 'reminder', value: '{}', ms: 5, isDelay: true }] }));
  leader.commit();
}

function verdict(): string {
  const leader = new Leader();
  try {
    play(leader);
  } catch (error) {
    return `the leader: ${(error as Error).message}`;
  }
  const [miscount] = miscountsOf(leader.committed);
  if (miscount) return `the audit: ${miscount}`;
  const decoding = decodeImage();
  let result = decoding.next();
  for (const block of encodeImage(leader.committed.image().image, 200)) if (!result.done) result = decoding.next(block);
  return result.value === 'malformed' ? 'the image: malformed' : 'nothing';
}

process.stdout.write(verdict());
