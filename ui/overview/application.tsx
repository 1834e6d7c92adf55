/** The parts of the overview that only a log with streams or groups has. */
import { useMemo } from 'preact/hooks';
import { showsHelpers, useWorkers, withoutHelpers } from '../consumers/helpers.tsx';
import { Progress, words } from '../consumers/parts.tsx';
import { own, state } from '../live.ts';
import { linkTo } from '../messages/address.ts';
import { shortened } from '../messages/rowWindow.ts';
import { readPage } from '../messages/streamSource.ts';
import { Table } from '../messages/table.tsx';
import { usePolled } from '../usePolled.ts';

export { Troubles } from '../consumers/troubles.tsx';
export { Findings } from './findings.tsx';
export { Work } from './work.tsx';

export function StreamMessages() {
  const w = words.value;
  // Among many plain messages this is a long scan, so it is repeated often only while streams are being written to.
  const isBusy = !!own.value?.view?.metrics.streams.perSecond;
  const hasGroups = state.application.value.groups > 0;
  const workers = useWorkers(hasGroups);
  // Many messages of a workflow or a queue are in its helper streams, which are hidden.
  const count = workers?.some(({ kind }) => kind !== 'group') ? 150 : 50;
  const read = usePolled((signal) => readPage('*', { last: count }, signal), {
    pauseMs: () => (isBusy ? 1000 : 10_000),
    inputs: [isBusy, count],
  });
  const previous = read.value?.previous;
  const { rows, toggle } = withoutHelpers(read.value?.rows ?? [], workers);
  const isTrimmed = read.error?.code === 'OFFSET_GONE';
  const older = {
    id: 0,
    note: (
      <a href={linkTo('*')} tabIndex={-1}>
        {w.olderMessages}
      </a>
    ),
  };
  const lines = useMemo(
    () => [...(previous ? [older] : []), ...rows.map((row) => shortened(row))],
    [read.value, workers, showsHelpers.value, w],
  );
  return (
    <section class="panel messages" aria-labelledby="stream-messages">
      <div class="panel-head">
        <h3 id="stream-messages">{w.newestInStreams}</h3>
        {toggle}
        <a href={linkTo('*')}>{w.browse}</a>
      </div>
      {isTrimmed ? <p class="faint">{w.trimmed}</p> : <Progress {...read} />}
      {read.value && (workers || !hasGroups) && !isTrimmed && <Table lines={lines} stream="*" />}
    </section>
  );
}
