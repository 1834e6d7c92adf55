/** The list of the instances that wait for fitting code, or keep retrying a task. */
import { workflowLink } from '../consumers/kinds.ts';
import { Progress } from '../consumers/parts.tsx';
import { Table } from '../table.tsx';
import { usePaced } from '../usePaced.ts';
import { Buttons, Status, words } from './parts.tsx';
import { minTries } from './retriedTasks.ts';
import { tasksOf, textOf } from './steps.ts';
import { findStuck, type Stuck, type StuckInstance } from './stuck.ts';

export function StuckInstances({ names }: { readonly names: readonly string[] }) {
  const w = words.value;
  const read = usePaced<ReadonlyMap<string, Stuck>>(
    async (signal, before) => {
      const found = new Map<string, Stuck>();
      for (const name of names) found.set(name, await findStuck(name, signal, before?.get(name)));
      return found;
    },
    3_000,
    [names.join()],
  );
  const found = [...(read.value ?? [])];
  const rows = found.flatMap(([name, { instances }]) =>
    instances.map((stuck) => <Row key={stuck.listed.stream} name={name} stuck={stuck} />),
  );
  const sampled = found.flatMap(([name, { isSample }]) => (isSample ? name : []));
  return (
    <section class="panel">
      <h3>{w.stuckInstances}</h3>
      <Progress {...read} />
      {read.value && rows.length === 0 && <p class="faint">{w.noneStuck(minTries)}</p>}
      {rows.length > 0 && (
        <Table label={w.tableOf(w.stuckInstances)} texts={[w.instance, w.reason]} numbers={[w.actions]}>
          {rows}
        </Table>
      )}
      {sampled.length > 0 && <p class="note">{w.moreStuck(sampled.join(', '))}</p>}
    </section>
  );
}

function Row({ name, stuck }: { readonly name: string; readonly stuck: StuckInstance }) {
  const { listed, instance, problem, error } = stuck;
  const id = listed.stream.slice(name.length + 1);
  const [task] = instance ? tasksOf(instance) : [];
  const retries = task?.tries ? `${task.name}, ${words.value.tries(task.tries)}: ${task.error ?? ''}` : undefined;
  return (
    <tr>
      <th scope="row">
        <a href={workflowLink(name, id)}>{textOf(listed.stream)}</a>
      </th>
      <td>
        <Status {...stuck} isSlow />
        <small>{textOf(problem ?? retries ?? error ?? '')}</small>
      </td>
      <td class="number">
        <Buttons name={name} id={id} hasFailed={false} />
      </td>
    </tr>
  );
}
