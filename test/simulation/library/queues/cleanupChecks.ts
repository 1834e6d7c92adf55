/** Checks that finished jobs are cleaned up, and leave no stream behind (L26). */
import type { View } from './model/job.ts';
import type { QueueWorld } from './world.ts';

/** A job's attempts and progress are deleted together with its record. */
export function checkCleanup({ model, journal }: QueueWorld, { job, name, hasRecord }: View): void {
  const { byName } = model.streams;
  if (!model.isOwned || hasRecord || !job.history.at(-2)?.hasRecord || byName.has(name)) return;
  for (const stream of [`attempts/${name}`, `progress/${name}`])
    if (byName.has(stream)) journal.report('L26', `${stream} has outlived its job`);
}

/** Says which streams should have been cleaned up, once all jobs have finished. A schedule's stream stays for a day. */
export function leftOver({ plan, ledger }: QueueWorld): string | false {
  const { seconds, count = Infinity } = plan.keepFinished;
  const kept = seconds === undefined ? count : 0;
  if (kept < Infinity && ledger.hasDefaultKeep) return "the queue has not stored its workers' keepFinished";
  const names = [...ledger.streams.values()];
  const records = names.filter((name) => !name.includes('/'));
  const jobs = records.filter((name) => !ledger.runs.has(name));
  if (jobs.length < Math.min(kept, new Set([...ledger.entries.values()].map(({ id }) => id)).size))
    return `only ${jobs.length} finished jobs were kept`;
  const inFolder = (folder: string): string[] => names.filter((name) => name.startsWith(`${folder}/`));
  const lacksRecord = (name: string): boolean => !records.includes(name.slice(name.indexOf('/') + 1));
  const limited = records.filter((name) => !ledger.lingering.has(name));
  const left = [
    ...limited.filter((name) => !ledger.runs.has(name)).slice(kept),
    ...limited.filter((name) => ledger.runs.has(name)).slice(kept),
    ...inFolder('sequences'),
    ...inFolder('attempts').filter(lacksRecord),
    ...inFolder('progress').filter(lacksRecord),
  ];
  return left.length > 0 && `${left.join(', ')} should have been cleaned up`;
}
