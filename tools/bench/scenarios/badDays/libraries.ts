/** Loads the job library of one side. A worker process starts sooner if it loads no other. */
import type { Connect } from '../../../../client/host.ts';
import * as releases from '../../../harness/releases.ts';
import type { JobLibrary } from './library.ts';
import { ourJobs } from './ourJobs.ts';

/** The release with which jobs and workflows can be compared. It is also the name of its side, and of its system. */
export const comparedRelease = releases.lastRelease;

/** Loads the version of this log's library that belongs to a side's nodes. */
export async function connectOf(side: string): Promise<Connect> {
  if (side === 'ours') return (await import('../../../../client/node.ts')).connect;
  if (side === comparedRelease) return (await releases.libraryOf(side)).connect;
  throw new Error(`${side} has no job library`);
}

export const libraryOf = async (side: string): Promise<JobLibrary> =>
  side === 'bullmq' ? (await import('./bullJobs.ts')).bullJobs : ourJobs(await connectOf(side));
