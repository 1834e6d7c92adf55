/** The cluster page: members and their roles as the serving node sees them, and any steps that an operator needs to take. */
import { computed } from '@preact/signals';
import type { ClusterNode, ClusterStatus } from '../../actors/status.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { health, leader, members, own, state, useSubscription } from '../live.ts';
import { NodeName } from '../nodeName.tsx';
import '../overview/page.tsx'; // Otherwise the bundler cuts the first page into more chunks, which compress worse.
import { format, wordsOf, words as wordsOfAll } from '../preferences.ts';
import { Table } from '../table.tsx';
import { adviceFor, copiedShare, votersOf } from './parts.ts';
import { Retention } from './retention.tsx';
import { SpaceAdvice, useSpace } from './space.tsx';
import { clusterWords } from './words.ts';

const everyMs = 500;
const words = computed(() => ({ ...wordsOfAll.value, ...wordsOf(clusterWords) }));

export function ClusterPage() {
  useSubscription({ everyMs });
  const space = useSpace();
  const w = words.value;
  const self = state.hello.value?.node;
  const cluster = state.cluster.value;
  if (self === undefined || cluster === null) return <p class="loading">{w.loading}</p>;
  return (
    <>
      <section class="panel membership" aria-labelledby="membership">
        <div class="panel-head">
          <h3 id="membership">
            {w.cluster} <span class="faint">{w.asSeenBy(self)}</span>
          </h3>
        </div>
        {votersOf(cluster).length === 0 ? (
          <p>{w.nobodyVotes(self)}</p>
        ) : (
          <>
            <Members self={self} cluster={cluster} />
            <Agreed self={self} cluster={cluster} />
            {adviceFor(self, cluster, members.value, health.value, w, space.value?.compaction).map(
              ({ text, command }) => (
                <p key={text} class="waits">
                  {text}
                  {command && ': '}
                  {command && <code>distributed-log {command}</code>}
                </p>
              ),
            )}
          </>
        )}
      </section>
      <SpaceAdvice {...space} />
      {votersOf(cluster).length > 0 && <Retention {...cluster} />}
    </>
  );
}

interface Known {
  readonly self: NodeId;
  readonly cluster: ClusterStatus;
}

function Members({ self, cluster: { nodes } }: Known) {
  const w = words.value;
  const { size } = format.value;
  return (
    <Table label={`${w.cluster}: ${w.role}`} texts={[w.node, w.role, w.release, w.heard, w.behind, w.space, w.address]}>
      {nodes.map((node) => (
        <tr key={`${node.id} ${node.disk}`} class={node.isUp ? '' : 'faint'}>
          <th scope="row">
            <NodeName node={node.id} />
            {nodes.some(({ id, disk }) => id === node.id && disk !== node.disk) && (
              <small> {w.disk(node.disk.slice(0, 6))}</small>
            )}
          </th>
          <td>
            <Part {...node} />
          </td>
          <td>{node.release ?? <Unknown />}</td>
          <td>
            {node.isUp ? (
              <span class="good">● {node.id === self ? w.self : w.up}</span>
            ) : (
              <span class="bad">✕ {w.notHeard(self)}</span>
            )}
          </td>
          <td>
            <Behind {...node} />
          </td>
          <td>{node.space ? w.logAndFree(size(node.space.log), size(node.space.free)) : <Unknown />}</td>
          <td>{node.address ?? <Unknown />}</td>
        </tr>
      ))}
    </Table>
  );
}

const Unknown = () => <span class="faint">{words.value.unknown}</span>;

function Part({ id, role, isLeader }: ClusterNode) {
  const w = words.value;
  // The cluster status can be a second older than the views.
  if (!isLeader || id !== leader.value) return <>{w.roles[role]}</>;
  return (
    <span class="lead">
      <span aria-hidden="true">★</span> {w.leads}
      {role !== 'votes' && `, ${w.roles[role]}`}
    </span>
  );
}

function Behind({ id, role, missing, isUp }: ClusterNode) {
  const w = words.value;
  const f = format.value;
  // The last known lag of an unreachable node is out of date: it may even be the leader by now.
  if (missing === null || !isUp) return <Unknown />;
  if (role !== 'copies' && role !== 'joins') return <>{f.count(missing)}</>;
  const share = copiedShare(missing, longest.value);
  return (
    <>
      <progress value={share} aria-label={w.copied(id)} /> {f.share(share)}
      {missing > 0 && <span class="faint"> {w.lagOf(f.count(missing))}</span>}
    </>
  );
}

/** The length, in entries, of the longest log that the serving node knows about. */
const longest = computed(() => {
  const self = state.hello.value?.node;
  const missing = state.cluster.value?.nodes.find(({ id, isUp }) => id === self && isUp)?.missing ?? 0;
  return (own.value?.view?.status.lastIndex ?? 0) + missing;
});

function Agreed({ self, cluster: { format: formats, isChanging, rescue, nodes } }: Known) {
  const w = words.value;
  const f = format.value;
  const moving = nodes.filter(({ role }) => role === 'joins' || role === 'leaves');
  return (
    <>
      <p>{w.format(formats.agreed, self, formats.known)}</p>
      {rescue && (
        <p class="warn">
          ◔ {w.rescued(new Date(rescue.physicalSeconds * 1000).toISOString().slice(0, 10), f.count(rescue.firstId))}
        </p>
      )}
      {isChanging && (
        <p class="warn">◔ {w.changing(moving.map(({ id, role }) => `${id} ${w.roles[role]}`).join(', '))}</p>
      )}
    </>
  );
}
