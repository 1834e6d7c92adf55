/** What `backup` and `restore` share with their parts for named streams. */
import type { CommandContext } from '../shared/clientCommand.ts';

export interface RestoreJob extends Omit<CommandContext, 'isJson' | 'out' | 'report'> {
  readonly path: string;
}

export interface BackupJob extends RestoreJob {
  readonly isStale: boolean;
}
