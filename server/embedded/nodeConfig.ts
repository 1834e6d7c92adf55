/** The configuration of an embedded node. */
import { type Config, readConfig } from '../config.ts';
import type { Sharing } from './access.ts';

export interface Place {
  /** An absolute path without links. */
  readonly dir: string;
  readonly port: number | undefined;
  readonly token?: string | undefined;
  readonly sharing: Sharing;
  readonly compaction: boolean;
}

export function configOf({ dir, port = 0, compaction }: Place, token: string): Config {
  // These values only satisfy the checks.
  const outcome = readConfig({ PORT: '1', DATA_DIR: '.' }, () => '');
  const { ok: defaults } = outcome as { readonly ok: Config };
  return { ...defaults, dataDir: dir, port, compaction, apiToken: token };
}
