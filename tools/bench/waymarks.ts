/** Preloaded into a node (`node --import`) to record when messages pass certain points, for way.ts. */
import { writeFileSync } from 'node:fs';
import { Core } from '../../actors/replication/core.ts';
import { Follower } from '../../actors/replication/follower.ts';
import { Leader } from '../../actors/replication/leader/leader.ts';
import { ResponseStream } from '../../http/answer/responseStream.ts';
import type { Mark } from './way.ts';

const marks: Mark[] = [];

type Methods = Record<string, (...args: unknown[]) => unknown>;

/** Wraps a method so that it records a mark at the start of each call for which `isAbout` is true. */
function note<T extends { prototype: object }>(
  { prototype }: T,
  method: keyof T['prototype'] & string,
  place: string,
  isAbout: (...args: never[]) => boolean = () => true,
): void {
  const methods = prototype as Methods;
  const real = methods[method] as Methods[string];
  methods[method] = function noted(this: unknown, ...args: unknown[]) {
    if (isAbout(...(args as never[]))) marks.push({ at: performance.timeOrigin + performance.now(), place });
    return real.apply(this, args);
  };
}

note(Leader, 'stamped', 'puts it in a batch');
note(Follower, 'append', 'gets the batch', ({ frame }: Parameters<Follower['append']>[0]) => frame.batch !== null);
note(Core, 'persisted', 'has it on disk');
note(Core, 'commitTo', 'knows that a majority has it');
note(ResponseStream, 'writeBlock', 'sends it to the reader');

process.on('exit', () => writeFileSync(process.env.WAYMARKS_TO ?? 'marks.json', JSON.stringify(marks)));
