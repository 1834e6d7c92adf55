/**
 * The part of `streams --erase` that removes dead letters.
 *
 * Discarding a letter is not enough. It has no effect on a letter that waits for its replay, and a finished letter stays in
 * `dead/GROUP`, where readers, other groups and a later group of the same name find it. So we also truncate that stream after the
 * last letter with erased data. A truncation removes all older letters too, so it must stop before one that the group still needs.
 *
 * The erased letters include those that other groups made when they failed to handle one of the stream's letters. A group that reads
 * `dead/GROUP`, and has not reached the truncated letters yet, gets a note about lost messages (R57).
 */

import { objectIn, readStream } from '../../client/raw.ts';
import { offsetText, parseOffset } from '../../database/schema/envelopes.ts';
import { covers, deadLettersOf } from '../../database/schema/groupRows.ts';
import { placeOf, streamOf } from '../../database/schema/jobNames.ts';
import { asRecord } from '../../protocol/unknown.ts';
import { called } from '../shared/called.ts';
import type { CommandContext } from '../shared/clientCommand.ts';
import { counted } from '../shared/counted.ts';
import type { Stored } from '../shared/storedLines.ts';
import { hasCode, isMissing, type StreamCalls } from '../shared/streamCalls.ts';

const deadPrefix = deadLettersOf('');
/** Each pass removes what workers copied during the one before. A chain of groups needs at most one pass for each group. */
const maxPasses = 10;

/** Offsets have a fixed width, so they are compared as text. */
const isBefore = (a: string, b: string): boolean => a < b;

/** Whether the letter is from one of these streams. If a group reads dead letters, its own letters have those as their values. */
function isFrom(letter: unknown, names: readonly string[]): boolean {
  const { stream, value } = asRecord(letter);
  if (typeof stream !== 'string') return false;
  // The letter of a job in a sequence names the sequence's stream instead of the job's record.
  const place = placeOf(stream);
  const { id } = asRecord(value);
  if (place?.folder === 'sequences' && typeof id === 'string' && names.includes(streamOf(place.queue, id))) return true;
  return names.includes(stream) || (stream.startsWith(deadPrefix) && isFrom(value, names));
}

/** The letters of one group that are open or wait for their replay. */
interface Unfinished {
  /** The offsets of those that are to be erased. */
  readonly erased: readonly string[];
  /** The oldest of the others, if it is older than a letter that is to be erased. */
  readonly needed: { readonly letter: string; readonly stream?: string | undefined } | undefined;
}

export class LetterEraser {
  /** Why some letters are still there, and what to do about that. */
  obstacles: string[] = [];
  readonly #names: readonly string[];
  readonly #calls: StreamCalls;
  readonly #context: CommandContext;

  /** `names` are the erased stream and its snapshot. They must be deleted before `run`. */
  constructor(names: readonly string[], calls: StreamCalls, context: CommandContext) {
    this.#names = names;
    this.#calls = calls;
    this.#context = context;
  }

  /** The number of letters that are open or wait for their replay. Call it first, because deleting a stream discards its own. */
  async countUnfinished(): Promise<number> {
    let count = 0;
    for (const { group, dead, replaying } of await this.#calls.listGroups()) {
      if (dead + replaying === 0) continue;
      for await (const letter of this.#calls.deadLetters(group, { replaying: true }))
        if (isFrom(letter, this.#names)) count++;
    }
    return count;
  }

  /** Until a letter is gone, a worker can fail it and so make a new one. Only a pass that removes nothing shows that none is left. */
  async run(): Promise<void> {
    for (let pass = 0; pass < maxPasses; pass++) {
      this.obstacles = [];
      if (!(await this.#pass())) return;
    }
    this.obstacles.push(`Workers keep making new dead letters of ${this.#names[0]}. Pause their groups.`);
  }

  /** Resolves with whether it has removed a letter. */
  async #pass(): Promise<boolean> {
    const { log, signal } = this.#context;
    const groups = await this.#calls.listGroups();
    for (const { group } of groups.filter(({ dead }) => dead > 0))
      for (const stream of this.#names) await log.group(group).discard({ stream, signal });

    // The listing omits what the token may not read. If that could hold letters, we try to read it anyway, and so fail.
    const affected = groups.filter(
      ({ streams }) => streams.startsWith(deadPrefix) || this.#names.some((name) => covers(streams, name)),
    );
    const deadStreams = new Set(affected.map(({ group }) => deadLettersOf(group)));
    for await (const rows of this.#calls.list({ prefix: deadPrefix }))
      for (const { stream } of rows) deadStreams.add(stream);

    let hasRemoved = false;
    for (const dead of deadStreams) {
      const offsets = await this.#find(dead);
      if (offsets.length === 0) continue;
      const group = groups.find((one) => deadLettersOf(one.group) === dead)?.group;
      if (group === undefined)
        this.#report(
          dead,
          'because its group is deleted or hidden from this token. Delete that stream, or create the group again.',
        );
      else if (await this.#remove(group, offsets)) hasRemoved = true;
    }
    return hasRemoved;
  }

  /** Returns the offsets of the letters that are to be erased, in ascending order. */
  async #find(dead: string): Promise<string[]> {
    const offsets: string[] = [];
    const options = { after: 'first', signal: this.#context.signal };
    try {
      for await (const { offset, value } of readStream<Stored>(this.#calls.source, dead, options, false))
        if (typeof value === 'string' && isFrom(objectIn(value), this.#names)) offsets.push(offset);
    } catch (error) {
      if (!isMissing(error)) throw error;
      return [];
    }
    return offsets;
  }

  /** Removes as many of these letters as it can. Resolves with whether it has removed any. */
  async #remove(group: string, offsets: readonly string[]): Promise<boolean> {
    const { log, signal } = this.#context;
    const dead = deadLettersOf(group);
    const { erased, needed } = await this.#unfinished(group, offsets);
    const isRemovable = (offset: string): boolean => !needed || isBefore(offset, needed.letter);
    const last = offsets.findLast(isRemovable);
    try {
      if (last !== undefined) await this.#truncateThrough(group, last);
    } catch (error) {
      if (!hasCode(error, 'STREAM_CONFLICT')) throw error;
      this.#report(dead, `because it has forks. Delete the streams that are listed as "fork of ${dead}".`);
      return false;
    }

    if (needed) {
      // Letters of letters name another stream, so they are still open. The letters that cannot be discarded wait for their replay.
      let replaying = 0;
      for (const letter of erased.filter((offset) => !isRemovable(offset)))
        if ((await log.group(group).discard({ letter, signal })) === 0) replaying++;
      const warning = `Until then, a worker can still get ${counted(replaying, 'dead letter')} by a replay. To prevent that: ${called} group ${group} --pause`;
      this.#report(
        dead,
        `behind an older dead letter of ${needed.stream ?? 'no stream'}. Discard the older letters, or replay them and let a worker handle them.`,
      );
      if (replaying > 0) this.obstacles.push(warning);
    }
    return last !== undefined;
  }

  async #truncateThrough(group: string, letter: string): Promise<void> {
    const { log, signal } = this.#context;
    // A node refuses an offset that the log has not reached. Once the letter is no longer open, a write is known to follow it.
    await log.group(group).discard({ letter, signal });
    await this.#calls.truncate(deadLettersOf(group), offsetText((parseOffset(letter) ?? 0) + 1));
  }

  async #unfinished(group: string, offsets: readonly string[]): Promise<Unfinished> {
    const wanted = new Set(offsets);
    const newest = offsets.at(-1) ?? '';
    const erased: string[] = [];
    let needed: Unfinished['needed'];
    for await (const { letter, stream } of this.#calls.deadLetters(group, { replaying: true })) {
      if (isBefore(newest, letter)) break;
      if (wanted.has(letter)) erased.push(letter);
      else needed ??= { letter, stream };
    }
    return { erased, needed };
  }

  #report(dead: string, reason: string): void {
    this.obstacles.push(`${dead} still has dead letters of ${this.#names[0]}, ${reason}`);
  }
}
