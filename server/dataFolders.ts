/** Looks at data folders before a node starts, to notice a changed id. It changes nothing, and leaves disk errors to the node. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { identityName } from '../protocol/formats/fileNames.ts';
import { decodeSlot, type Identity, slotBytes } from '../protocol/formats/identityRecord.ts';

/** The id of the node whose data is in this folder, if that can be read. */
export const ownerOf = (folder: string): number | undefined => identityIn(folder)?.nodeId;

/** Whether the folder is known to belong to a cluster. */
export const isBound = (folder: string): boolean => typeof identityIn(folder)?.clusterId === 'string';

function identityIn(folder: string): Identity | undefined {
  try {
    const slot = decodeSlot(readFileSync(join(folder, identityName)).subarray(0, slotBytes));
    return typeof slot === 'object' ? slot.identity : undefined;
  } catch {
    return undefined;
  }
}

/** A node's folder is named after its id by default. So with other ids, an empty log begins beside the one that has the data. */
export function emptyLogWarning(parent: string, ids: readonly number[]): string | undefined {
  if (ids.some((id) => existsSync(join(parent, `${id}`, identityName)))) return undefined;
  const others = namesIn(parent).filter((name) => /^\d+$/.test(name) && ownerOf(join(parent, name)) === Number(name));
  if (others.length === 0) return undefined;
  return `this is a new, empty log, although there is data in ${others.map((name) => join(parent, name)).join(', ')}`;
}

function namesIn(folder: string): string[] {
  try {
    return readdirSync(folder);
  } catch {
    return [];
  }
}
