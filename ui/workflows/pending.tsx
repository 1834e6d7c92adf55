/** What an instance waits for: its tasks, timers and children. */
import type { ComponentChildren } from 'preact';
import { causeOf, type Instance, isTask } from '../../client/workflows/inspection.ts';
import { format } from '../preferences.ts';
import { Count } from '../table.tsx';
import { eventLabel } from './machine.ts';
import { slowMs, words } from './parts.tsx';
import { type Detail, maxRows, type WatchedTask } from './reading.ts';
import { nameOf, stateText, type Task, tasksOf, textOf } from './steps.ts';

/** How long a task has been in progress. If its first step is no longer in the history, the real time is longer. */
export function pendingMsOf({ since }: Task, { steps }: Detail): number {
  const atMs = since === undefined ? undefined : steps.find(({ instance }) => instance.count >= since)?.atMs;
  return atMs === undefined ? 0 : Date.now() - atMs;
}

function dueText(atMs: number): string {
  const { moment, span } = format.value;
  const leftMs = atMs - Date.now();
  if (Number.isNaN(new Date(atMs).getTime())) return '';
  return `${moment(atMs)} (${leftMs >= 0 ? words.value.inTime(span(leftMs)) : words.value.overdue(span(-leftMs))})`;
}

function whereabouts({ since, position, nextRunMs, isHidden }: WatchedTask, hasFailed: boolean): string {
  const w = words.value;
  if (since === undefined) return hasFailed ? w.waitsForRetry : w.waitsForAction;
  if (isHidden) return w.taskHidden;
  if (nextRunMs !== undefined) return `${w.nextRun}: ${dueText(nextRunMs)}`;
  if (typeof position?.worker === 'string') return w.heldBy(textOf(position.worker) || w.unnamed);
  if (!position?.lag) return w.notQueued;
  if (position.paused || position.isGroupPaused) return w.paused;
  return position.retry_at ? `${w.nextRun}: ${dueText(Date.parse(position.retry_at))}` : w.waitsForWorker;
}

function TaskItem({ task, detail }: { readonly task: WatchedTask; readonly detail: Detail }) {
  const w = words.value;
  const { name, child, tries, position } = task;
  const pendingMs = pendingMsOf(task, detail);
  // The group knows of failures that the instance does not, such as a worker that lacks the task's code.
  const error = position?.failures && position.error ? textOf(position.error) : task.error;
  return (
    <li class={error !== undefined || pendingMs > slowMs ? 'troubled' : ''}>
      <code>{child === undefined ? name : `${child} › ${name}`}</code>{' '}
      {tries > 0 && <strong class="warn">⚠ {w.tries(tries)}</strong>}
      {error !== undefined && (
        <small>
          {w.lastError}: <bdi class="bad">{error}</bdi>
        </small>
      )}
      <small>{whereabouts(task, !!detail.instance?.failure)}</small>
      {pendingMs > 0 && (
        <small class={pendingMs > slowMs ? 'warn' : 'faint'}>{w.pendingFor(format.value.span(pendingMs))}</small>
      )}
    </li>
  );
}

interface ListProps {
  readonly title: string;
  readonly count: number;
  readonly children: ComponentChildren;
}
const List = ({ title, count, children }: ListProps) =>
  count > 0 && (
    <>
      <h4>
        {title} <Count shown={Math.min(count, maxRows)} of={count} />
      </h4>
      <ul>{children}</ul>
    </>
  );

export function Pending({ instance, detail }: { readonly instance: Instance; readonly detail: Detail }) {
  const w = words.value;
  const timers = instance.actors
    .flatMap((actor) =>
      actor.effects.flatMap((timer) => {
        if (isTask(timer)) return [];
        const owner = actor.parent === undefined ? '' : `${nameOf(actor)} › `;
        const atMs = detail.dueTimes.get(causeOf(instance, timer)) ?? Number(timer.dueAt);
        return [{ id: timer.id, label: owner + textOf(eventLabel(timer.type)), atMs }];
      }),
    )
    .sort((a, b) => a.atMs - b.atMs);
  const children = instance.actors.slice(1).filter(({ isDetached }) => !isDetached);
  const taskCount = tasksOf(instance).length;
  return (
    <section class="panel pending" aria-label={w.pendingNow}>
      <h3>{w.pendingNow}</h3>
      {taskCount + timers.length + children.length === 0 && <p class="faint">{w.nothingPending}</p>}
      <List title={w.tasks} count={taskCount}>
        {detail.tasks.map((task) => (
          <TaskItem key={task.key} task={task} detail={detail} />
        ))}
      </List>
      <List title={w.timers} count={timers.length}>
        {timers.slice(0, maxRows).map(({ id, label, atMs }) => (
          <li key={id}>
            <code>◷ {label}</code> <span class="faint">{dueText(atMs)}</span>
          </li>
        ))}
      </List>
      <List title={w.children} count={children.length}>
        {children.slice(0, maxRows).map((child) => (
          <li key={child.id}>
            <code>
              {nameOf(child)}: {stateText(child.state)}
            </code>{' '}
            <span class={child.status === 'error' ? 'bad' : 'faint'}>
              {w[`child_${textOf(child.status) as typeof child.status}`]}
            </span>
          </li>
        ))}
      </List>
    </section>
  );
}
