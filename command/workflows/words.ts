/** Describes the instances of a workflow for people. */
import type { InstanceDescription, InstanceSummary, StateValue } from '../../client/workflows/inspection.ts';
import { visible } from '../../server/logging/visible.ts';
import { quoted } from '../localCluster/shell.ts';
import { aligned } from '../shared/table.ts';

export const rowOf = ({ id, version, status, state, error, problem }: InstanceSummary): string[] =>
  [id, version, status, textOf(state), error ?? problem ?? ''].map((text) => visible(text, true));

/** No machine nests its states this deeply, but whoever may write to an instance's streams can store anything. */
const maxDepth = 100;

function textOf(state: StateValue | undefined, depth = 0): string {
  if (typeof state === 'string') return state;
  if (depth === maxDepth) return '…';
  const regions = Object.entries(state ?? {}).map(([name, inner]) =>
    [name, textOf(inner, depth + 1)].filter(Boolean).join('.'),
  );
  return regions.length > 1 ? `(${regions.join(', ')})` : regions.join('');
}

export function wordsOf(instance: InstanceDescription): string {
  const { id, version, status, state, error, problem, choices, timers, tasks, children } = instance;
  const table = (head: string[], rows: string[][]): string[] =>
    rows.length > 0
      ? ['', aligned([head, ...rows.map((row) => row.map((text) => visible(text, true)))]).trimEnd()]
      : [];
  const inChild = (name: string, child: string | undefined): string =>
    child === undefined ? name : `${child}: ${name}`;
  const sentences = [
    `${id} (${version}) ${status === 'failed' ? 'has' : 'is'} ${status}, in the state ${textOf(state) || '(none)'}.`,
    ...(error === undefined ? [] : [`The error was: ${error}`]),
    ...(problem === undefined ? [] : [`It ${choices ? 'waits' : 'may have moved on'}, because ${problem}.`]),
    ...(choices ?? []).map((choice) => `  --match ${quoted(choice)}`),
  ];
  return [
    ...sentences.map((text) => visible(text, true)),
    ...table(
      ['timer', 'due'],
      timers.map(({ event, child, at }) => [inChild(event, child), at.toISOString()]),
    ),
    ...table(
      ['task', 'status', 'tries', 'next run', 'last error'],
      tasks.map((task) => [
        inChild(task.name, task.child),
        task.status,
        `${task.tries}`,
        task.nextRunAt?.toISOString() ?? '',
        task.error ?? '',
      ]),
    ),
    ...table(
      ['child', 'status', 'state'],
      children.map((child) => [child.name, child.status, textOf(child.state)]),
    ),
  ].join('\n');
}
