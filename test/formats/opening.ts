/** Prepares a test's clock and node for a saved folder that has a recording. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { RealCluster, RealNode } from '../support/realCluster.ts';
import { folderOf, unpacked, unpackFolder } from './folders.ts';
import { dueAfterMs, type Recording } from './recording.ts';

/** The time that is left until a step's next try is no stored data. */
const withoutCountdown = (name: string, value: unknown): unknown => (name === 'retry_in_ms' ? undefined : value);

export const readRecording = (version: number): Recording =>
  JSON.parse(String(unpacked(join(folderOf(version), 'recording.json'))), withoutCountdown);

const { now } = Date;

/** Sets the clock to a time after the recording, so that today's date fires no timer and expires no history. */
export function setClockAfter({ period }: Recording, ms = dueAfterMs / 2): void {
  const offsetMs = period.to + ms - now();
  Date.now = () => now() + offsetMs;
}
/** Like `setClockAfter`, but as an environment variable for the processes of real nodes. */
export function clockSettingAfter({ period }: Recording): NodeJS.ProcessEnv {
  const offsetMs = period.to + dueAfterMs / 2 - now();
  const script = `const { now } = Date; Date.now = () => now() + ${offsetMs};`;
  return { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(script)}` };
}

export function resetClock(): void {
  Date.now = now;
}

/** Gives the saved archive to all nodes, and returns the first. */
export function withSavedArchive(cluster: RealCluster, version: number): RealNode {
  const archive = join(cluster.folder, 'archive');
  unpackFolder(join(folderOf(version), 'archive'), archive);
  for (const { env } of cluster.nodes) env.ARCHIVE_URL = pathToFileURL(archive).href;
  return cluster.node(1);
}
