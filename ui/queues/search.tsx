/** Finds jobs by the start of their ids, in any state. */

import { useState } from 'preact/hooks';
import { keyOf, streamOf } from '../../database/schema/jobNames.ts';
import { may } from '../access.ts';
import { listStreams } from '../api.ts';
import { queueLink } from '../consumers/kinds.ts';
import { Progress } from '../consumers/parts.tsx';
import { SearchBox } from '../controls.tsx';
import { usePolled } from '../usePolled.ts';
import { findDeadIds } from './calls.ts';
import { idOf } from './jobs.ts';
import { JobLink, words } from './parts.tsx';
import { seesGroupOf } from './streams.ts';

const shownJobs = 20;
/** A search makes a call for each queue, so it waits until the user has stopped typing. */
const typingMs = 200;

type Found = { readonly queue: string; readonly id: string };

async function find(queue: string, text: string, signal: AbortSignal): Promise<Found[]> {
  // Five of the lines may be the folders of the helper streams.
  const query = { prefix: streamOf(queue, text), delimiter: '/', limit: shownJobs + 6 } as const;
  const ids = (await listStreams({ query, signal })).map(({ stream }) => keyOf(stream));
  // A dead job outlives its stream.
  const deadIds = text && may(`read=dead/${queue}`) ? await findDeadIds(queue, text, shownJobs + 1, signal) : [];
  return [...new Set([...ids, ...deadIds])].map((id) => ({ queue, id }));
}

/** With `listsAll`, an empty search shows the first jobs. */
export function JobSearch({ queues, listsAll }: { readonly queues: readonly string[]; readonly listsAll?: boolean }) {
  const w = words.value;
  const [text, setText] = useState('');
  const isActive = text !== '' || !!listsAll;
  const searched = queues.filter(seesGroupOf);
  const read = usePolled(
    async (signal) => {
      if (!isActive) return { text, jobs: [] };
      await new Promise((resolve) => setTimeout(resolve, typingMs));
      const jobs = (await Promise.all(searched.map((queue) => find(queue, text, signal)))).flat();
      return { text, jobs: jobs.sort((a, b) => Number(b.id === text) - Number(a.id === text)) };
    },
    { pauseMs: () => (isActive ? 5_000 : Infinity), inputs: [text, isActive, searched.join()] },
  );
  const jobs = isActive && read.value?.text === text ? read.value.jobs : undefined;
  const open = (event: Event): void => {
    event.preventDefault();
    const exact = jobs?.filter(({ id }) => id === text) ?? [];
    const [queue, another] = queues.length === 1 ? queues : exact.map((job) => job.queue);
    if (text && queue && !another) location.hash = queueLink(queue, text);
  };
  return (
    <section class="panel job-search" aria-label={w.findJob}>
      <form class="panel-head" onSubmit={open}>
        <h3>{w.findJob}</h3>
        <SearchBox label={w.jobId} onSearch={(typed) => setText(idOf({ id: typed.trim() }) ?? '')} />
      </form>
      {read.error && <Progress {...read} />}
      {jobs?.length === 0 && searched.length > 0 && <p class="faint">{text ? w.noMatch : w.noJobs}</p>}
      {!!jobs?.length && (
        <ul>
          {jobs.slice(0, shownJobs).map(({ queue, id }) => (
            <li key={`${queue}/${id}`}>
              {queues.length > 1 && <span class="faint">{queue} / </span>}
              <JobLink queue={queue} id={id} />
            </li>
          ))}
          {jobs.length > shownJobs && <li class="faint">{w.moreMatch}</li>}
        </ul>
      )}
    </section>
  );
}
