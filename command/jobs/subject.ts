/** The one job that a command is about, and how messages refer to it. */

import { visible } from '../../server/logging/visible.ts';
import { quoted } from '../localCluster/shell.ts';
import { called } from '../shared/called.ts';
import { ExitError } from '../shared/exitError.ts';

/** What the command is about, as its JSON names it. */
export interface Subject {
  readonly queue: string;
  readonly id: string;
  readonly is_new?: boolean;
}

/** The command that shows this job. An option must come before the `--` that protects an id with a leading dash. */
export function checkOf({ queue, id }: Subject, option?: string): string {
  const word = visible(quoted(id), true);
  const words = id.startsWith('-') ? [option, '--', word] : [word, option];
  return `${called} jobs ${visible(quoted(queue), true)} ${words.filter(Boolean).join(' ')}`;
}

export const notFound = ({ queue, id }: Subject): ExitError =>
  new ExitError(
    'failed',
    `The queue ${queue} has no job ${visible(id, true)}. It was never added, or has finished and been cleaned up.`,
  );
