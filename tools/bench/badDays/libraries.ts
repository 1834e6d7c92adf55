/** Loads the job library of one side. A worker process starts sooner if it loads no other. */
import * as releases from '../../../test/support/releases.ts';
import type { JobLibrary } from './library.ts';
import { ourJobs } from './ourJobs.ts';

/** The last release whose workers kept a job's state themselves. It is also the name of its side. */
export const comparedRelease = '0.10.0';

export async function libraryOf(side: string): Promise<JobLibrary> {
  if (side === 'ours') return ourJobs((await import('../../../client/node.ts')).connect);
  if (side === comparedRelease) return ourJobs((await releases.libraryOf(side)).connect);
  if (side === 'bullmq') return (await import('./bullJobs.ts')).bullJobs;
  throw new Error(`${side} has no job library`);
}
