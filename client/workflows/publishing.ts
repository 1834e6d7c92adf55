/**
 * Publishes the structure of a worker's machines. Only the dashboard reads it, so no failure here may stop or delay the worker.
 *
 * The structure goes into a kept stream beside the instances' snapshots, and its messages have the `status` `machine`.
 */

import type { AnyStateMachine, AnyStateNode } from 'xstate';
import { asRecord } from '../../protocol/unknown.ts';
import { LogError } from '../common/errors.ts';
import { appendAll, isMissing, isOvertaken, noOffset } from '../streams/calls.ts';
import type { Instances } from './instances.ts';
import { invokedBy, statesOf } from './matching/parts.ts';
import { messagesOf } from './reading.ts';
import { type Structure, type StructureState, structureStreamOf } from './structure.ts';
import type { StateRecord } from './types.ts';

/** A guard is a name, an object with a `type`, or an inline function. */
function guardNameOf(guard: unknown): string | null {
  if (guard === undefined) return null;
  const name = typeof guard === 'string' ? guard : asRecord(guard).type;
  return typeof name === 'string' ? name : '…';
}

function stateOf(node: AnyStateNode, parent: number | null): StructureState {
  const sources = invokedBy(node);
  return {
    key: node.key,
    parent,
    type: node.type,
    initial: node.parent?.type === 'compound' && node.parent.initial.target.includes(node),
    invokes: node.invoke.map(({ id }, i) => ({ id, name: typeof sources[i] === 'string' ? sources[i] : null })),
  };
}

export function structureOf(machine: AnyStateMachine, version: string): Structure {
  const nodes = statesOf(machine.root);
  const indexes = new Map<unknown, number>(nodes.map((node, i) => [node, i]));
  const transitions = nodes.flatMap((node, from) =>
    [...node.transitions, ['', node.always ?? []] as const].flatMap(([event, list]) =>
      list.flatMap(({ target = [], guard }) =>
        target.map((to) => ({ from, to: indexes.get(to) as number, event, guard: guardNameOf(guard) })),
      ),
    ),
  );
  return { version, states: nodes.map((node) => stateOf(node, indexes.get(node.parent) ?? null)), transitions };
}

/** Programs that follow `snapshots/NAME/*` get the structure too, so it has the fields that they expect of every message there. */
const noInstance: StateRecord = { offset: noOffset, state: {}, status: 'machine', tasks: [] };

/** Appends each structure unless it is the last one in its stream. It keeps trying until `signal` aborts, and never rejects. */
export async function publishStructures(
  { source, name }: Instances,
  machines: ReadonlyMap<string, AnyStateMachine>,
  signal: AbortSignal,
): Promise<void> {
  const options = { signal, timeoutMs: Infinity };
  for (const [version, machine] of machines) {
    const stream = structureStreamOf(name, version);
    try {
      const structure = { ...structureOf(machine, version), ...noInstance };
      const [last] = await messagesOf(source, stream, { ...options, last: 1 }).catch((error) =>
        isMissing(error) ? [] : Promise.reject(error),
      );
      if (JSON.stringify(last?.value) === JSON.stringify(structure)) continue;
      await appendAll(
        source,
        [{ stream, values: [structure], expected: last?.offset ?? noOffset, keep: true }],
        options,
      );
    } catch (error) {
      if (signal.aborted || source.closing.aborted) return;
      // After a conflict, another worker that started at the same time has published its own.
      if (error instanceof LogError && isOvertaken(error)) continue;
      source.nodes.notice(`${stream}: the dashboard cannot draw this machine: ${asRecord(error).message}`, error);
    }
  }
}
