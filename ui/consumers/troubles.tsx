/** The part of the health line that names stalls, failed workflows and open dead letters, with links to them. */
import type { Application } from '../../http/live/protocol.ts';
import { state } from '../live.ts';
import { format } from '../preferences.ts';
import { useWorkers } from './helpers.tsx';
import type { Worker } from './kinds.ts';
import { failuresPageOf, pageOf, withFailedHelpers } from './owners.ts';
import { words } from './parts.tsx';

/** The table of groups has the rest. */
const maxNamed = 3;

export function Troubles() {
  const w = words.value;
  const workers = useWorkers();
  if (!workers) return null;
  const failing = withFailedHelpers(workers)
    .filter(({ main }) => main.dead > 0)
    .sort((a, b) => b.main.dead - a.main.dead);
  return (
    <>
      <WorstStall stalls={state.application.value.stalls} workers={workers} />
      <Failures title={w.failedInstances} workers={failing.filter(({ kind }) => kind === 'workflow')} />
      <Failures title={w.openLetters} workers={failing.filter(({ kind }) => kind !== 'workflow')} />
    </>
  );
}

type Props = { readonly workers: readonly Worker[] };

/** Names the group, queue or workflow that has waited longest. */
function WorstStall({ stalls, workers }: Props & Pick<Application, 'stalls'>) {
  const w = words.value;
  const stalled = stalls
    .toSorted((a, b) => b.oldest_seconds - a.oldest_seconds)
    .map(({ group, oldest_seconds }) => {
      const worker = workers.find(({ name, helper }) => name === group || helper?.group === group);
      return { kind: worker?.kind ?? 'group', name: worker?.name ?? group, group, oldest_seconds };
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
    </>
  );
}

function Failures({ title, workers }: Props & { readonly title: string }) {
  const { count } = format.value;
  if (workers.length === 0) return null;
  return (
    <>
      {` ${title}: `}
      {workers.slice(0, maxNamed).map((worker, i) => (
        <span key={worker.name}>
          {i > 0 && ', '}
          <a href={failuresPageOf(worker)}>{`${worker.name} (${count(worker.main.dead)})`}</a>
        </span>
      ))}
      {workers.length > maxNamed && ` ${words.value.andMore(count(workers.length - maxNamed))}`}.
    </>
  );
}
