/** The lists: workflows, their failed instances, and the instances of one workflow. */

import { workflowNameError } from '../../client/workflows/inspection.ts';
import { may, readablePrefixes } from '../access.ts';
import { actionCount } from '../actions.tsx';
import { useList } from '../api.ts';
import { type Worker, workersOf, workflowLink } from '../consumers/kinds.ts';
import { Progress } from '../consumers/parts.tsx';
import { SearchBox } from '../controls.tsx';
import { usePages } from '../pages.tsx';
import { format } from '../preferences.ts';
import { Table } from '../table.tsx';
import { usePolled } from '../usePolled.ts';
import { Buttons, Helpers, Status, slowMs, words } from './parts.tsx';
import { type Glance, type InstancePage, maxRows, readInstances } from './reading.ts';
import { stateText, tasksOf, textOf } from './steps.ts';
import { StuckInstances } from './stuckList.tsx';

function useWorkflows() {
  const listed = useList('GET /v1/groups', {});
  const workflows = workersOf(listed.value ?? []).filter(
    ({ kind, name }) => kind === 'workflow' && !workflowNameError(name),
  );
  return { listed, workflows: workflows.sort((a, b) => b.main.dead - a.main.dead) };
}

/** Says why a workflow's events or tasks make no progress, if that is so. */
function Stalls({ name, main, helper }: Worker) {
  const w = words.value;
  return [main, helper].map(
    (group) =>
      group &&
      (group.stalled || group.paused) && (
        <small key={group.group} class="warn">
          ⚠ <a href={`#consumers/${group.group}`}>{group.group === name ? w.unhandled : w.tasks}</a>:{' '}
          {group.stalled && !group.paused ? w[`because_${group.stalled.cause}`] : w.groupPaused}{' '}
          {group.stalled && w.oldest(format.value.span(group.stalled.oldest_seconds * 1000))}
        </small>
      ),
  );
}

export function AllWorkflows() {
  const w = words.value;
  const { count } = format.value;
  const { listed, workflows } = useWorkflows();
  return (
    <>
      <Progress {...listed} />
      {listed.value && workflows.length === 0 && (
        <div class="panel">
          <p>{w.noWorkflows}</p>
          <pre>{`workflows(log, 'orders', machine, { version: 'v1' }).work();`}</pre>
        </div>
      )}
      {workflows.length > 0 && (
        <>
          <section class="panel">
            <h3>{w.workflows}</h3>
            <Table label={w.tableOf(w.workflows)} texts={[w.workflow]} numbers={[w.failedInstances, w.dueTasks]}>
              {workflows.map((each) => (
                <tr key={each.name}>
                  <th scope="row">
                    <a href={workflowLink(each.name)}>{each.name}</a> <Stalls {...each} />
                  </th>
                  <td class={each.main.dead > 0 ? 'number bad' : 'number'}>{count(each.main.dead)}</td>
                  <td class="number">{count((each.helper ?? each.main).lag)}</td>
                </tr>
              ))}
            </Table>
          </section>
          <Failures workflows={workflows} />
          <StuckInstances names={workflows.map(({ name }) => name).sort()} />
        </>
      )}
    </>
  );
}

function Failures({ workflows }: { readonly workflows: readonly Worker[] }) {
  const w = words.value;
  const failing = workflows.filter(({ main }) => main.dead > 0);
  return (
    <section class="panel">
      <h3>{w.failedInstances}</h3>
      {failing.length === 0 ? (
        <p class="faint">{w.noFailures}</p>
      ) : (
        <Table label={w.tableOf(w.failedInstances)} texts={[w.instance, w.reason]} numbers={[w.actions]}>
          {failing.map((each) => (
            <FailureRows key={each.name} {...each} />
          ))}
        </Table>
      )}
    </section>
  );
}

/** A failed instance is an open dead letter of its workflow's group. Whoever may write those can put anything there. */
function FailureRows({ name, main: { dead } }: Worker) {
  const w = words.value;
  const grant = `read=dead/${name}` as const;
  // An instance that fails again has a new letter, but their number stays the same. So they are also read every few seconds.
  const version = `${dead} ${actionCount.value} ${Math.floor(Date.now() / 5000)}`;
  const input = may(grant) ? { params: { name }, query: { limit: maxRows } } : null;
  const read = useList('GET /v1/groups/:name/dead', input, version);
  const letters = (read.value ?? []).flatMap(({ letter, stream, error, time }) =>
    typeof stream === 'string' && stream.startsWith(`${name}/`) && !/\p{Cs}/u.test(stream)
      ? [{ letter, id: stream.slice(name.length + 1), error, atMs: typeof time === 'string' ? Date.parse(time) : 0 }]
      : [],
  );
  return (
    <>
      {letters.map(({ letter, id, error, atMs }) => (
        <tr key={letter}>
          <th scope="row">
            <a href={workflowLink(name, id)}>{textOf(`${name}/${id}`)}</a>
            {atMs > 0 && <small class="faint">{format.value.moment(atMs)}</small>}
          </th>
          <td>
            <bdi class="bad">{textOf(error ?? '')}</bdi>
          </td>
          <td class="number">
            <Buttons name={name} id={id} hasFailed />
          </td>
        </tr>
      ))}
      {(letters.length < dead || read.error) && (
        <tr>
          <td colSpan={3}>
            <Progress {...read} />
            {may(grant) ? (
              <a href={`#consumers/${name}/dead`}>
                {w.moreFailures(name)} ({format.value.count(dead)})
              </a>
            ) : (
              w.needsRead(grant)
            )}
          </td>
        </tr>
      )}
    </>
  );
}

export function OneWorkflow({ name }: { readonly name: string }) {
  const w = words.value;
  const workflow = useWorkflows().workflows.find((each) => each.name === name);
  // A token may cover only some of the instances.
  const all = `${name}/`;
  const prefix = may(`read:${all}`) ? all : readablePrefixes.value.find((each) => each.startsWith(all));
  return (
    <>
      <div>
        <h3 class="title">
          <a href="#workflows">{w.workflows}</a> / {name}
        </h3>
        {workflow && <Stalls {...workflow} />}
      </div>
      {workflow && workflow.main.dead > 0 && <Failures workflows={[workflow]} />}
      {workflow && <StuckInstances names={[name]} />}
      {prefix ? <Instances name={name} prefix={prefix} /> : <p class="banner warn">{w.needsRead(`read:${all}`)}</p>}
      <Helpers name={name} streams={[`${name}/*`, `tasks/${name}/*`, `snapshots/${name}/*`, `dead/${name}`]} />
    </>
  );
}

function Instances({ name, prefix }: { readonly name: string; readonly prefix: string }) {
  const w = words.value;
  const { contains = '', after = '', pager, search } = usePages<string>('instances');
  const read = usePolled<InstancePage>(
    (signal, before) => readInstances(name, { prefix, contains, after }, signal, before),
    {
      // A search makes the node go through all names.
      pauseMs: () => (contains ? 10_000 : 2000),
      inputs: [prefix, contains, after],
    },
  );
  const rows = read.value?.rows ?? [];
  return (
    <section class="panel instances">
      <div class="panel-head">
        <h3>{w.instances}</h3>
        <SearchBox label={w.searchById} initial={contains} onSearch={search} />
      </div>
      <Progress {...read} />
      {read.value && rows.length === 0 && <p class="faint">{w.noInstances}</p>}
      {rows.length > 0 && (
        <Table label={w.tableOf(w.instances)} texts={[w.instance, w.status, w.state]} numbers={[w.lastEvent]}>
          {rows.map((row) => (
            <InstanceRow key={row.listed.stream} name={name} glance={row} />
          ))}
        </Table>
      )}
      <p class="paging">{pager(read.value?.hasMore && rows.at(-1)?.listed.stream)}</p>
    </section>
  );
}

function InstanceRow({ name, glance }: { readonly name: string; readonly glance: Glance }) {
  const { listed, instance, state } = glance;
  const id = listed.stream.slice(name.length + 1);
  const atMs = Date.parse(listed.written_at ?? '');
  const [task] = instance ? tasksOf(instance) : [];
  const note = instance?.failure
    ? textOf(instance.failure.reason)
    : task && [task.name, task.error].filter(Boolean).join(': ');
  return (
    <tr>
      <th scope="row">
        <a href={workflowLink(name, id)}>{textOf(id)}</a>
      </th>
      <td>
        <Status {...glance} isSlow={Date.now() - atMs > slowMs} />
        {note && <small>{note}</small>}
      </td>
      <td>
        <code>{stateText(state)}</code>
      </td>
      <td class="number">{atMs > 0 && format.value.moment(atMs)}</td>
    </tr>
  );
}
