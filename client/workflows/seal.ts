/**
 * Keeps older libraries away from what they would misread. Pure.
 *
 * 0.10.0 reads a stored value with an unknown tag as undefined. So before the first such value, an instance's stream gets a *seal*: a
 * start with a version that no process has. Older libraries then stop with MACHINE_MISMATCH, and leave the instance to newer workers.
 * Later records are in the field `sealed`, where those libraries do not look. This library ignores the seal otherwise.
 */
import { isStart, type Message, matchType, startType } from './messages.ts';

/** A patch can set a tag too. */
const newTag = /"\$":(?:\{"set":)?"(?!(?:unstored|devalue|Buffer|actor|same|Set|Map|dictionary|object|Error)")/;

export const hasNewForms = (json: string): boolean => newTag.test(json);
export const needSeal = (messages: readonly Message[]): boolean =>
  messages.some(({ type }) => type === matchType) || hasNewForms(JSON.stringify(messages));

/** A start must be the first message of its stream. */
export function withSeal(messages: readonly Message[], run: string): Message[] {
  const seal = { type: startType, version: 'of distributed-log 0.11.0 or later', run, $seal: true } as const;
  return messages.toSpliced(isStart(messages[0] ?? {}) ? 1 : 0, 0, seal);
}

/** The messages as they are appended without a record. */
export const sealedIfNeeded = (messages: readonly Message[], run: string): readonly Message[] =>
  needSeal(messages) ? withSeal(messages, run) : messages;
