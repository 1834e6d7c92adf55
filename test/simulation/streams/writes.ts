/** Translates the writes of a stream history into requests to a node, and recognises them in the log. */

import type { Appended, RequestError } from '../../../actors/facade.ts';
import type { Operation } from '../../../database/schema/operations.ts';
import type { StreamRequest } from '../../../database/schema/requests.ts';
import type { Step } from '../../../database/schema/steps.ts';
import type { StreamTable } from '../../../database/table/table.ts';
import type { Reason, StreamStep, WriteOutcome } from '../../history/streamHistory.ts';
import { append, change, create, forkOf } from '../../support/streamWorld.ts';

/** A node ignores the parameters of a content type but logs them, so the number identifies the write that created a stream. */
const contentTypeOf = (writeNumber: number): string => `text/plain; write=${writeNumber}`;

export function requestOf(step: StreamStep, writeNumber: number): Step<StreamRequest> {
  const { stream, texts } = step;
  const contentType = contentTypeOf(writeNumber);
  if (step.kind === 'delete' || step.kind === 'truncate') return { head: { ...step, name: stream }, messages: [] };
  if (step.kind === 'change') return change(stream, step.keep, step.ttlSeconds ?? null);
  if (step.kind === 'create') {
    const { keep = false, ttlSeconds = null, fork } = step;
    return create(stream, { contentType, keep, ttlSeconds, ...(fork && forkOf(fork.source, fork.offset)) }, ...texts);
  }
  const { ifMissing = null, expected = null, producer = null, close = false, ttlSeconds = null } = step;
  return append(stream, { contentType, ifMissing, expected, producer, close, ttlSeconds }, ...texts);
}

/** Writes have the same signature only if they are interchangeable, such as plain closes or deletions of the same name. */
export function signatureOf(step: StreamStep, writeNumber: number): string {
  if (step.kind === 'truncate') return `truncate ${step.id} ${step.cut.offset}`;
  if (step.kind === 'change') return `change ${step.stream} ${step.keep} ${step.ttlSeconds ?? null}`;
  return step.texts[0] ?? (step.kind === 'create' ? contentTypeOf(writeNumber) : `${step.kind} ${step.stream}`);
}

/** The signature of the write that begins with this operation, if it changed a stream. `table` does not have its effect yet. */
export function signatureOfLogged({ head, messages }: Step<Operation>, table: StreamTable): string | undefined {
  if (head.kind === 'delete') return `delete ${table.get(head.id)?.name}`;
  if (head.kind === 'truncate' && head.cut.offset !== table.get(head.id)?.cut.offset)
    return `truncate ${head.id} ${head.cut.offset}`;
  if (head.kind === 'change')
    return `change ${table.get(head.id)?.name} ${head.settings.keep} ${head.settings.ttlSeconds}`;
  if (head.kind !== 'append') return undefined;
  return messages[0]?.toString() ?? head.settings?.contentType ?? `append ${head.name}`;
}

export function outcomeOf(answer: Appended | RequestError | null): WriteOutcome {
  if (answer?.kind !== 'done') return { kind: answer?.outcome ?? 'unknown', code: answer?.code ?? 'NO_ANSWER' };
  const head = answer.steps?.[0]?.head;
  const at = answer.firstLamport;
  if (head?.kind !== 'refused') return { kind: 'done', at };
  return { kind: 'refused', at, reason: head.reason as Reason, ...(head.stream && { tail: head.stream.tail }) };
}
