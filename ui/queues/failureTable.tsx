/** The failures of a queue, grouped by their error. Each group has the number of its dead and its retrying jobs, and buttons for them. */
import { useMemo } from 'preact/hooks';
import type { JobCounts } from '../../client/index.ts';
import { may } from '../access.ts';
import { Progress } from '../consumers/parts.tsx';
import { oneLine } from '../messages/rowWindow.ts';
import { format } from '../preferences.ts';
import { Table } from '../table.tsx';
import { usePaced } from '../usePaced.ts';
import { JobButtons } from './actions.tsx';
import { countErrors } from './calls.ts';
import { type ErrorCount, type Failure, type FailureGroup, failedStates, groupFailures } from './failures.ts';
import { JobLink, Text, words } from './parts.tsx';
import { titleOf } from './tries.ts';

interface Props {
  readonly queue: string;
  readonly counts: JobCounts;
  readonly recent: readonly Failure[];
}

interface Errors {
  readonly dead: readonly ErrorCount[];
  readonly retrying: readonly ErrorCount[];
  /** The node reads every dead letter for `dead`, so that is asked for again only when this changes. */
  readonly version: string;
}

export function Failures({ queue, counts, recent }: Props) {
  const w = words.value;
  const seesDead = may(`read=dead/${queue}`);
  const version = `${counts.dead} ${recent[0]?.at}`;
  const read = usePaced<Errors>(async (signal, before) => {
    const known = before?.version === version ? before.dead : undefined;
    const dead = known ?? (seesDead ? await countErrors(queue, 'dead', signal) : []);
    return { version, dead, retrying: await countErrors(queue, 'retrying', signal) };
  }, 2_000);
  const groups = useMemo(() => read.value && groupFailures(read.value, recent), [read.value]);
  return (
    <section class="panel" aria-label={w.failures}>
      <h3>{w.failures}</h3>
      <Progress {...read} />
      {groups && <p class="note">{groups.length > 0 ? w.aboutFailures : w.noFailures}</p>}
      {!seesDead && counts.dead > 0 && <p class="note">{`${w.dead}: ${w.needsRight(`read=dead/${queue}`)}`}</p>}
      {!!groups?.length && (
        <Table label={w.tableOf(w.failures)} texts={[w.error]} numbers={[w.jobs]}>
          {groups.map((group) => (
            <Row key={group.kind} queue={queue} group={group} />
          ))}
        </Table>
      )}
    </section>
  );
}

function Row({ queue, group }: { readonly queue: string; readonly group: FailureGroup }) {
  const w = words.value;
  const { count, moment } = format.value;
  const { kind, counts, example, ids, newest } = group;
  const states = failedStates.filter((state) => counts[state] > 0);
  return (
    <tr>
      <th scope="row">
        <span class="bad">
          <Text of={newest ? titleOf(newest.name, newest.message) : example} />
        </span>
        {kind !== example && <small class="faint">{w.errorIsLike(oneLine(kind))}</small>}
        {newest && <small class="faint">{w.lastSeen(moment(Date.parse(newest.at)))}</small>}
        <div class="examples">
          {ids.map((id) => (
            <JobLink key={id} queue={queue} id={id} />
          ))}
        </div>
      </th>
      <td class="number">
        {states.map((state) => (
          <div key={state} class="failure-count">
            {w[state]}: {count(counts[state])} <JobButtons queue={queue} filter={{ state, errorKind: kind }} />
          </div>
        ))}
        {states.length === 0 && '–'}
      </td>
    </tr>
  );
}
