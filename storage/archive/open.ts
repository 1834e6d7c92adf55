/** Opens the object store that an archive's URL names. */
import { type Environment, type OpenStore, StoreFailure, storeOn } from './backend.ts';
import { BucketBackend } from './bucket.ts';
import { FolderBackend } from './folder.ts';
import { gcsProvider } from './gcs.ts';
import { HttpClient } from './http.ts';
import type { ArchiveLocation } from './location.ts';
import { s3Provider } from './s3.ts';

export type { OpenStore } from './backend.ts';
export { type ArchiveLocation, archiveUrlForms, parseArchiveUrl, splitLocation } from './location.ts';

interface StoreOptions {
  /** How long a call may make no progress. */
  readonly silenceMs?: number;
  /** Receives advice about the bucket's settings, which makes no call fail. */
  readonly warn?: (message: string) => void;
}

/** Contacts nothing yet. Throws an error that says what to do if `env` lacks credentials or has an invalid setting. */
export function openStore(location: ArchiveLocation, env: Environment, options: StoreOptions = {}): OpenStore {
  const { silenceMs = 8000, warn } = options;
  if (location.scheme === 'file') return storeOn(new FolderBackend(location.folder, silenceMs), location.url);
  const http = new HttpClient(silenceMs);
  try {
    const provider = (location.scheme === 's3' ? s3Provider : gcsProvider)(location.bucket, env, http);
    return storeOn(new BucketBackend(http, provider, location.prefix, warn), location.url);
  } catch (error) {
    throw error instanceof StoreFailure ? new Error(`${location.url}: ${error.message}`) : error;
  }
}
