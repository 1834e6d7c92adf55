/**
 * The slots of the identity file: who this node is, what it promised, whether its log is damaged (R-D1a). Pure.
 *
 *   magic u32 | crc u32 | version u8 | 0 u24 | length u32 | sequence f64, then `length` bytes of JSON, then zeros
 *
 * The version is the log format. A release that does not know it leaves the data directory alone (R41).
 *
 * - A slot is 4 KiB. The largest identity (seven voters, all being replaced) takes three quarters of that, so the file never has to grow.
 * - `crc` covers everything after it up to the end of the JSON, so a partly written slot is invalid.
 * - A 'blank' slot is all zeros and was never written. An 'unsupported' slot is valid but comes from a newer release.
 */

import { crc32 } from 'node:zlib';
import { type Epoch, type Index, isNodeId, type NodeId } from '../epoch.ts';
import { invariant } from '../logicalLog.ts';
import { type Incarnation, maxMembers, maxVoters, type Roster } from '../membership/configuration.ts';
import { asRecord } from '../unknown.ts';
import { bool, list, maybe, orNull, pair, record, whole } from './guards.ts';
import { valueIn } from './json.ts';
import { newestFormat } from './logFormats.ts';
import type { Place, Unreadable } from './record.ts';

export const slotBytes = 4096;
const slotMagic = 0xd15c_1de7;
const headerBytes = 24;

/** A place up to which the log was durable, and the least length of that segment's file. Truncating entries only appends frames. */
export interface Extent extends Place {
  readonly fileBytes: number;
}

/** The newest boot of another voter's disk that this node has met, and the committed index that the disk then held (R25a). */
export interface Sighting {
  readonly id: NodeId;
  readonly disk: Incarnation;
  readonly boot: number;
  readonly index: Index;
}

export interface Identity {
  readonly clusterId: string | null;
  readonly nodeId: NodeId;
  readonly incarnation: Incarnation;
  readonly roster: Roster | null;
  /** See `Founding`. */
  readonly foundersFormat?: number | undefined;
  readonly membership: readonly NodeId[];
  readonly promised: Epoch;
  /** The disk of the node that got the promise (R31). Null if the file does not name one. */
  readonly promisedTo: Incarnation | null;
  readonly boot: number;
  /** The boots before this one, oldest first. A peer that has met any other boot since the oldest has met another copy (R25a). */
  readonly earlierBoots?: readonly number[] | undefined;
  /** Whether the log has lost data that had been fsynced (R-D3). */
  readonly damaged: boolean;
  /** Shows whether the newest segment was removed or cut (R-D3). */
  readonly extent?: Extent | undefined;
  /** The voters in a log that is kept in memory (R113). */
  readonly voters?: Roster | undefined;
  /** The node has copied a leader's log into memory, so any segments on its disk lack entries that it has acknowledged (R113). */
  readonly isDiskOutdated?: boolean | undefined;
  readonly sightings?: readonly Sighting[] | undefined;
  /** The log format that a release must know to read this folder. Absent for the first format. */
  readonly format?: number;
  /** The ids that a rescue skipped. Kept here until the log itself records the gap (R42). */
  readonly rescue?: { readonly firstId: number; readonly nextId: number; readonly wallTime: number };
}
/** Whether this disk joined after the cluster was formed. The founders may not know of it, and its PEERS may not list them. */
export const hasJoined = ({ roster, nodeId, incarnation }: Identity): boolean =>
  roster !== null && roster.get(nodeId) !== incarnation;

/** Both lists must be in ascending order. */
export const sameMembers = (a: readonly NodeId[], b: readonly NodeId[]): boolean =>
  a.length === b.length && a.every((id, i) => id === b[i]);

/** Returns 16 random hexadecimal digits, enough to make a collision unlikely in any realistic number of clusters. */
export function drawId(random: () => number): string {
  let id = '';
  for (let i = 0; i < 4; i++)
    id += Math.floor(random() * 65_536)
      .toString(16)
      .padStart(4, '0');
  return id;
}

export interface Slot {
  /** The slot with the higher sequence number is the newer one. */
  readonly sequence: number;
  readonly identity: Identity;
}

export function encodeSlot({ sequence, identity }: Slot): Buffer {
  const { clusterId, nodeId, incarnation, roster, membership, promised, promisedTo, boot, damaged, format, rescue } =
    identity;
  const json = Buffer.from(
    JSON.stringify({
      clusterId,
      nodeId,
      incarnation,
      roster: roster && [...roster],
      foundersFormat: identity.foundersFormat,
      membership,
      promised,
      promisedTo,
      boot,
      damaged,
      extent: identity.extent,
      voters: identity.voters && [...identity.voters],
      isDiskOutdated: identity.isDiskOutdated,
      earlierBoots: identity.earlierBoots,
      sightings: identity.sightings,
      rescue,
    }),
  );
  invariant(
    headerBytes + json.length <= slotBytes,
    'identity size',
    `an identity of ${json.length} bytes is too large`,
  );
  const bytes = Buffer.alloc(slotBytes);
  bytes.writeUInt32BE(slotMagic, 0);
  bytes[8] = format ?? 1;
  bytes.writeUInt32BE(json.length, 12);
  bytes.writeDoubleBE(sequence, 16);
  json.copy(bytes, headerBytes);
  bytes.writeUInt32BE(crc32(bytes.subarray(8, headerBytes + json.length)), 4);
  return bytes;
}

export function decodeSlot(bytes: Buffer): Slot | 'blank' | Unreadable {
  if (bytes.length !== slotBytes) return 'malformed';
  if (bytes.every((byte) => byte === 0)) return 'blank';
  const end = headerBytes + bytes.readUInt32BE(12);
  if (bytes.readUInt32BE(0) !== slotMagic || end > slotBytes) return 'malformed';
  if (crc32(bytes.subarray(8, end)) !== bytes.readUInt32BE(4)) return 'malformed';
  const version = bytes[8] as number;
  if (version < 1 || version > newestFormat) return 'unsupported';
  const sequence = bytes.readDoubleBE(16);
  const read = parseIdentity(valueIn(bytes.toString('utf8', headerBytes, end)));
  const identity = read && version > 1 ? { ...read, format: version } : read;
  return identity && whole(sequence) ? { sequence, identity } : 'malformed';
}

const isName = (value: unknown): value is string => typeof value === 'string' && value.length > 0 && value.length <= 64;
const isRoster = (maxSize: number) => list(pair(isNodeId, isName), maxSize);
const isSighting = record({ id: isNodeId, disk: isName, boot: whole, index: whole });
const isExtent = record({ segment: whole, offset: whole, fileBytes: whole });

/** A slot is malformed without these. The other members are only evidence, and are ignored if they are unreadable. */
const isStoredIdentity = record({
  clusterId: orNull(isName),
  nodeId: isNodeId,
  incarnation: isName,
  roster: orNull(isRoster(maxVoters)),
  foundersFormat: maybe(whole),
  membership: list(isNodeId, maxMembers),
  promised: whole,
  promisedTo: maybe(orNull(isName)),
  boot: whole,
  damaged: bool,
  voters: maybe(orNull(isRoster(2 * maxVoters))),
  rescue: maybe(record({ firstId: whole, nextId: whole, wallTime: whole })),
});

function parseIdentity(value: unknown): Identity | null {
  if (!isStoredIdentity(value)) return null;
  const { clusterId, nodeId, incarnation, membership, promised, promisedTo = null, boot, damaged } = value;
  const required = { clusterId, nodeId, incarnation, membership, promised, promisedTo, boot, damaged };
  const { roster, foundersFormat, voters, rescue } = value;
  const { extent, isDiskOutdated, earlierBoots, sightings } = asRecord(value);
  return {
    ...required,
    roster: roster && new Map(roster),
    ...(foundersFormat !== undefined && { foundersFormat }),
    ...(isExtent(extent) && { extent }),
    ...(voters && { voters: new Map(voters) }),
    ...(isDiskOutdated === true && { isDiskOutdated }),
    ...(Array.isArray(earlierBoots) && { earlierBoots: earlierBoots.filter(whole) }),
    ...(Array.isArray(sightings) && { sightings: sightings.filter(isSighting) }),
    ...(rescue && { rescue }),
  };
}
