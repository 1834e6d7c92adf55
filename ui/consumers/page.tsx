/** The Consumers page: all groups that the user may read, or one of them. It does not need the feed. */
import { may } from '../access.ts';
import { place } from '../address.ts';
import { commandOption } from '../mounted.ts';
import '../overview/page.tsx'; // Otherwise the bundler cuts the first page into more chunks, which compress worse.
import { Group } from './group.tsx';
import { GroupsPanel, useGroups } from './groups.tsx';
import { Progress, words } from './parts.tsx';

export function ConsumersPage() {
  const listed = useGroups();
  const [name, tab] = place.value.split('/');
  const summary = listed.value?.find(({ group }) => group === name);
  const isList = !summary && !!listed.value?.length;
  return (
    <div class="consumers">
      {!isList && <Progress {...listed} />}
      {listed.value && name && !summary && <p class="banner warn">{words.value.noSuchGroup(name, may('read'))}</p>}
      {summary && <Group key={name} summary={summary} showsLetters={tab === 'dead'} atMs={listed.atMs ?? 0} />}
      {isList && <GroupsPanel listed={listed} />}
      {listed.value?.length === 0 && <HowToStart />}
    </div>
  );
}

function HowToStart() {
  const w = words.value;
  return (
    <div class="panel">
      <p>{w.noGroups(may('read'))}</p>
      <pre>{`distributed-log group audit --streams 'orders/*' ${commandOption()}\ndistributed-log read --group audit --follow ${commandOption()}`}</pre>
      <p>{w.fromCode}</p>
      <pre>{`log.consume('audit', { streams: 'orders/*' }, ({ value }) => console.log(value));`}</pre>
    </div>
  );
}
