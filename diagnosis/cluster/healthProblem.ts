/** A problem as /health reports it. problems.ts detects them. */

export const problemCodes = [
  'TWO_PROCESSES',
  'LEFT_BEHIND',
  'NO_MAJORITY',
  'IDENTITY_LOST',
  'NOT_A_VOTER',
  'CONFIG_MISMATCH',
  'DAMAGED',
  'WRONG_SECRET',
  'OLD_RELEASE',
  'OLD_LOG_FORMAT',
  'NOT_FORMED',
  'NOT_CALLED',
  'DISK_FULL',
  'VOTER_DOWN',
  'CLOCK_WRONG',
  'DISK_SLOW',
  'DISK_HUNG',
  'NODE_UNSTEADY',
  'DISKS_SLOW',
  'CLOCKS_DISAGREE',
  'ARCHIVE_CONFLICT',
  'ARCHIVE_BEHIND',
  'ARCHIVE_URL_MISSING',
  'DISK_NEARLY_FULL',
  'DISK_TOO_SMALL',
  'TRIM_BLOCKED',
  'KEPT_DATA_TOO_LARGE',
  'COMPACTION_FAILED',
  'LIMIT_NEARLY_REACHED',
  'FEW_CONNECTIONS_LEFT',
  'CERTIFICATE_INVALID',
  'CERTIFICATE_EXPIRING',
  'CERTIFICATE_NOT_RELOADED',
  'TOKENS_NOT_RELOADED',
] as const;
export interface HealthProblem {
  readonly code: (typeof problemCodes)[number];
  /** Node ids in ascending order. Absent if the problem affects only the reporting node. */
  readonly nodes?: readonly number[];
  /** The id of the stream that causes the problem. /health needs no token, so this is not its name. */
  readonly stream_id?: number;
  /** The free space to add on each full disk. */
  readonly needed_bytes?: number;
  readonly hint: string;
}
