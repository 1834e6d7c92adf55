/** What `backup` and `restore` share with their parts for named streams. */

import type { CommandContext } from '../shared/clientCommand.ts';
import type { Header } from './streamsFile.ts';

export interface RestoreJob extends Omit<CommandContext, 'isJson' | 'out' | 'report' | 'confirm'> {
  readonly path: string;
}

export interface BackupJob extends RestoreJob {
  readonly isStale: boolean;
  /** This is known once the plain messages are saved. */
  readonly plain?: Header['plain'];
}
