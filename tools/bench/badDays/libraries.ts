/** Loads the job library of one side. A worker process starts sooner if it loads no other. */
import type { JobLibrary } from './library.ts';

export async function libraryOf(side: string): Promise<JobLibrary> {
  if (side === 'ours') return (await import('./ourJobs.ts')).ourJobs;
  if (side === 'bullmq') return (await import('./bullJobs.ts')).bullJobs;
  throw new Error(`${side} has no job library`);
}
