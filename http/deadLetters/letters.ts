/** Reads a group's open dead letters, and prepares the writes that replay or discard them (R74). The simulator runs this too. */

import type { StreamsFacade, StreamsView } from '../../actors/facade.ts';
import { lettersInWrite } from '../../api/deadLetters.ts';
import { HttpError } from '../../api/errors.ts';
import { readingsOf } from '../../api/jsonReadings.ts';
import { type Letter, letterOf, originalOf } from '../../database/decide/groups/deadLetters.ts';
import { findDeadLetterRow } from '../../database/reading/groupState.ts';
import type { StreamMessage } from '../../database/reading/reading.ts';
import type { LettersRequest } from '../../database/schema/groupRequests.ts';
import { covers } from '../../database/schema/groupRows.ts';
import type { Group } from '../../database/table/groups/group.ts';
import type { Lamport } from '../../protocol/epoch.ts';
import { type Reading, SkippingReader } from '../streams/reader.ts';

/** Which letters a call is about. `letters` are offsets in `dead/GROUP`, and not empty. Without either, it is about all. */
export interface Choice {
  readonly stream: string | null;
  readonly letters: readonly Lamport[] | null;
  /** Includes the letters that wait for their replay, which are no longer open. */
  readonly withReplaying?: boolean;
  /** Leaves out the letters that do not have this text in their stream, error or value, in any case. */
  readonly contains?: string | undefined;
}

/** Reads the letters that exist now. Later ones are left out, so that a replay does not chase the letters that die again. */
export class OpenLetters {
  readonly #group: Group;
  readonly #choice: Choice;
  readonly #reader: SkippingReader | undefined;

  constructor(streams: StreamsFacade, view: StreamsView, group: Group, choice: Choice, after: Lamport = 0) {
    this.#group = group;
    this.#choice = choice;
    const dead = findDeadLetterRow(view.table, group);
    if (!dead) return;
    const first = choice.letters?.reduce((a, b) => Math.min(a, b)) ?? 1;
    const last = choice.letters?.reduce((a, b) => Math.max(a, b)) ?? dead.tail;
    const from = Math.max(after, dead.id, dead.cut.offset, group.letters.passed.offset, first - 1);
    this.#reader = new SkippingReader(streams, view, { ...dead, tail: Math.min(dead.tail, last) }, from);
  }

  get isDone(): boolean {
    return this.#reader?.isUpToDate ?? true;
  }

  *next(): Reading<readonly Letter[]> {
    const messages = this.#reader ? yield* this.#reader.reading() : [];
    if (messages instanceof HttpError) return messages;
    const { stream, withReplaying, contains } = this.#choice;
    const { letters } = this.#group;
    const offsets = this.#choice.letters && new Set(this.#choice.letters);
    const chosen = messages
      .filter(({ offset }) => offsets?.has(offset) ?? true)
      .filter(({ count }) => (withReplaying ? !letters.isFinished(count) : letters.isOpen(count)));
    const found = contains ? lettersWith(contains, chosen) : chosen.map(letterOf);
    return found.filter((letter) => stream === null || letter.stream === stream);
  }
}

/** Every worker searches the new letters of its queue for crashes. So a letter is parsed only if it has the text somewhere. */
function lettersWith(wanted: string, messages: readonly StreamMessage[]): Letter[] {
  const text = wanted.toLowerCase();
  const matches = (json = ''): boolean => readingsOf(json).some((reading) => reading.toLowerCase().includes(text));
  return messages
    .filter(({ value }) => matches(value.toString()))
    .map(letterOf)
    .filter(({ members }) => ['stream', 'error', 'value'].some((member) => matches(members.get(member))));
}

/** Letters outlive their group, and a later one of that name may have no right to read them. So it replays only those of its streams. */
export function requestsFor({ row }: Group, letters: readonly Letter[], replays: boolean): LettersRequest[] {
  const wanted = replays
    ? letters.filter((letter) => originalOf(letter) !== null && covers(row.streams, letter.stream ?? ''))
    : letters;
  return Array.from({ length: Math.ceil(wanted.length / lettersInWrite) }, (_, i) => ({
    kind: 'takeLetters',
    group: row.id,
    stream: wanted[0]?.message.row.id ?? 0,
    letters: wanted
      .slice(i * lettersInWrite, (i + 1) * lettersInWrite)
      .map(({ message: { offset, count }, stream }) => ({ offset, count, origin: replays ? stream : null })),
  }));
}
