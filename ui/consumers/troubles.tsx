/** The part of the health line that names stalls, failing work, failed workflows and open dead letters, with links to them. */
import type { Application } from '../../api/live/protocol.ts';
import { isUrgent } from '../health.ts';
import { state } from '../live.ts';
import { format } from '../preferences.ts';
import { useWorkers } from './helpers.tsx';
import type { Worker } from './kinds.ts';
import { failuresPageOf, pageOf, retriesPageOf, withFailedHelpers } from './owners.ts';
import { words } from './parts.tsx';

/** The table of groups has the rest. */
const maxNamed = 3;

export function Troubles() {
  const w = words.value;
  const workers = useWorkers();
  if (!workers) return null;
  const { stalls, failing } = state.application.value;
  const dead = withFailedHelpers(workers).map((each) => ({
    ...each,
    link: failuresPageOf(each),
    count: each.main.dead,
  }));
  const failingIn = (name: string | undefined): number => failing.find(({ group }) => group === name)?.streams ?? 0;
  const retried = workers.map((each) => ({
    ...each,
    link: retriesPageOf(each),
    count: failingIn(each.main.group) + failingIn(each.helper?.group),
  }));
  return (
    <>
      <WorstStall stalls={stalls} workers={workers} />
      <Failures title={w.keepFailing} all={retried} />
      <Failures title={w.failedInstances} all={dead.filter(({ kind }) => kind === 'workflow')} />
      <Failures title={w.deadJobs} all={dead.filter(({ kind }) => kind === 'queue')} />
      <Failures title={w.openLetters} all={dead.filter(({ kind }) => kind === 'group')} />
    </>
  );
}

type Props = { readonly workers: readonly Worker[] };

/** Names the group, queue or workflow that has waited longest, among the urgent ones if there are any. */
function WorstStall({ stalls, workers }: Props & Pick<Application, 'stalls'>) {
  const w = words.value;
  const stalled = stalls
    .toSorted((a, b) => Number(isUrgent(b)) - Number(isUrgent(a)) || b.oldest_seconds - a.oldest_seconds)
    .map(({ group, oldest_seconds, cause }) => {
      const worker = workers.find(({ main, helper }) => main.group === group || helper?.group === group);
      return { kind: worker?.kind ?? 'group', name: worker?.name ?? group, group, oldest_seconds, cause };
    });
  const [worst] = stalled;
  if (!worst) return null;
  const { kind, name, group, oldest_seconds } = worst;
  const part = kind !== 'group' && group !== name ? w[`with_${kind}`] : '';
  const more = new Set(stalled.map((one) => one.name)).size - 1;
  return (
    <>
      {' '}
      {w.stalledSubject(kind)} <a href={pageOf(worst)}>{name}</a>{' '}
      {w.stalled(part, format.value.span(oldest_seconds * 1000), more)}
      {worst.cause === 'paused' && ` ${w.because_paused}`}
    </>
  );
}

type Counted = { readonly name: string; readonly link: string; readonly count: number };

function Failures({ title, all }: { readonly title: string; readonly all: readonly Counted[] }) {
  const workers = all.filter((each) => each.count > 0).sort((a, b) => b.count - a.count);
  const { count } = format.value;
  if (workers.length === 0) return null;
  return (
    <>
      {` ${title}: `}
      {workers.slice(0, maxNamed).map((worker, i) => (
        <span key={worker.name}>
          {i > 0 && ', '}
          <a href={worker.link}>{`${worker.name} (${count(worker.count)})`}</a>
        </span>
      ))}
      {workers.length > maxNamed && ` ${words.value.andMore(count(workers.length - maxNamed))}`}.
    </>
  );
}
