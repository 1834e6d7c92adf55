/**
 * Recognises an *outdated* owner of a folder: one whose release is too old, or whose log is below the floor and will not be raised. Its
 * node lacks what this library needs, so a guest waits for it to end, and then opens the folder itself.
 */

import { release } from '../../client/copies.ts';
import { floorFormat } from '../../protocol/formats/logFormats.ts';
import { type Access, isReady, type Starting } from './access.ts';
import { Loopback } from './loopback.ts';
import { inUse, type Obstacle, silentOwner, unreachableOwner } from './obstacles.ts';

/** A deploy has usually stopped the old processes by then. */
const deployMs = 30_000;
const answerMs = 3_000;

/** Resolves with undefined if the owner, which has written this access file, is not outdated. */
export async function checkOwnersRelease(
  dir: string,
  who: string,
  access: Access | Starting,
): Promise<Obstacle | undefined> {
  // Such an owner has raised the log if it could. If it could not, commands still need it to save the log or to free up space.
  if (access.release === release) return undefined;
  const outdated = (reason: string): Obstacle =>
    inUse(`the process that has the log in ${dir} (${who}) ${reason}, so release ${release} cannot use its node`, {
      hint: `Stop all processes of earlier releases that have the folder open, and try again. The log is then raised to format ${floorFormat}, which releases before 0.13.0 cannot open.`,
      patienceMs: deployMs,
    });
  // Only the later releases write this field.
  if (!Object.hasOwn(access, 'compaction')) return outdated('runs a release before 0.13.0');
  if (!isReady(access)) return undefined;
  const format = await askFormat(access);
  if (format === 'silent') return silentOwner(dir, who);
  if (format === 'absent') return unreachableOwner(dir, who);
  return format < floorFormat ? outdated(`runs it in log format ${format}`) : undefined;
}

async function askFormat({ url, token, logId }: Access): Promise<number | 'silent' | 'absent'> {
  const loopback = new Loopback();
  const signal = AbortSignal.timeout(answerMs);
  try {
    // If the owner is in another container, some other program may listen here, and must not get the token.
    const health = await loopback.fetch(`${url}/health`, { signal });
    await health.bytes();
    if (health.headers.get('Log-Id') !== logId) return 'absent';
    const headers = token === undefined ? {} : { Authorization: `Bearer ${token}` };
    const response = await loopback.fetch(`${url}/cluster`, { headers, signal });
    if (!response.ok) return 'silent';
    const { format } = (await response.json()) as { readonly format: { readonly agreed: number } };
    return format.agreed;
  } catch {
    return signal.aborted ? 'silent' : 'absent';
  } finally {
    loopback.close();
  }
}
