/** The actors page: the selected actor's statechart and events, and below them every actor of every node. */

import { computed, signal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import type { ActorView, ChartView } from '../../actors/observation.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { place } from '../address.ts';
import { isHeard } from '../cluster.ts';
import { Fact } from '../controls.tsx';
import { knownLeader, members, state, useSubscription } from '../live.ts';
import { format, wordsOf } from '../preferences.ts';
import { Chart } from './chart.tsx';
import { drawingOf, type Layouts, pathsOf, wayOf } from './drawing.ts';
import { Events } from './events.tsx';
import laidOut from './layouts.json';
import { Legend } from './legend.tsx';
import { ChartLists, scrollable } from './lists.tsx';
import { type ActorRow, chartNamer, firstChoice, treeOf } from './tree.ts';
import { actorWords, purposes } from './words.ts';

const layouts = laidOut as unknown as Layouts;
const everyMs = 250;

const views = computed(() => members.value.flatMap((member) => (member.view && isHeard(member) ? [member.view] : [])));
const rows = computed(() =>
  treeOf(views.value, chartNamer(state.hello.value?.charts ?? [], state.hello.value?.chartOf ?? {})),
);
const nodes = computed(() => members.value.map(({ node }) => node));
/** The node whose events are listed. Until the user picks one, it is the leader, which has been through the last election. */
const picked = signal<NodeId | null>(null);
/** The actor named in the URL, as in #actors/link:2, or else the default one. */
const chosen = computed<ActorRow | undefined>(() => {
  const rowOf = (wanted: string | null) => rows.value.find(({ id }) => id === wanted);
  return rowOf(place.value) ?? rowOf(firstChoice(rows.value));
});

const stateWords = ({ states }: ActorView): string => (states === undefined ? '' : pathsOf(states).join(' + '));

function purposeOf(actor: string): string {
  const words: Readonly<Record<string, string>> = wordsOf(purposes);
  const [kind = ''] = actor.split(':', 1);
  return Object.hasOwn(words, kind) ? (words[kind] ?? '') : '';
}

/** All actors of a node share one event queue, whose length the root actor reports. */
function waitingAt(node: NodeId): string {
  const queue = rows.value.find(({ id }) => id === 'node')?.at.get(node)?.figures.queue;
  return typeof queue === 'number' ? wordsOf(actorWords).waited(format.value.count(queue)) : '–';
}

function Tree() {
  const w = wordsOf(actorWords);
  const f = format.value;
  return (
    <div class="sideways" {...scrollable('actors-title')}>
      <table class="actor-tree">
        <thead>
          <tr>
            <th>{w.actor}</th>
            {nodes.value.map((node) => (
              <th key={node}>{w.nodeName(node)}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.value.map(({ id, depth, at }) => (
            <tr key={id} class={id === chosen.value?.id ? 'chosen' : ''}>
              <th scope="row" class={`depth-${Math.min(depth, 4)}`}>
                <a href={`#actors/${id}`} {...(id === chosen.value?.id && { 'aria-current': 'true' as const })}>
                  {id}
                </a>
                <small class="faint"> {purposeOf(id)}</small>
              </th>
              {nodes.value.map((node) => {
                const actor = at.get(node);
                return (
                  <td key={node}>
                    {actor === undefined ? (
                      <span class="faint">–</span>
                    ) : (
                      <>
                        <span class="where">{stateWords(actor)}</span>{' '}
                        <small class="faint">{w.perSecond(f.short(actor.perSecond))}</small>
                      </>
                    )}
                  </td>
                );
              })}
            </tr>
          ))}
          <tr>
            <th scope="row">
              {w.queue} <small class="faint"> {w.queueNote}</small>
            </th>
            {nodes.value.map((node) => (
              <td key={node}>
                <small class="faint">{waitingAt(node)}</small>
              </td>
            ))}
          </tr>
        </tbody>
      </table>
    </div>
  );
}

function ActorMetrics({ actor, node }: { readonly actor: ActorView; readonly node: NodeId }) {
  const w = wordsOf(actorWords);
  const f = format.value;
  // The leader is a node id, not a quantity.
  const say = (name: string, value: string | number | boolean | null): string =>
    typeof value === 'number' && name !== 'leader' && Math.abs(value) >= 10_000 ? f.count(value) : String(value ?? '–');
  return (
    <dl class="figures">
      <Fact label={w.events}>
        {f.count(actor.events)} ({w.perSecond(f.short(actor.perSecond))})
      </Fact>
      {actor.states === undefined && <Fact label={w.queue}>{waitingAt(node)}</Fact>}
      {Object.entries(actor.figures).map(([name, value]) => (
        <Fact key={name} label={name}>
          {say(name, value)}
        </Fact>
      ))}
    </dl>
  );
}

/** One button for each node, with the actor's state there. */
function NodeChoice({ row, node }: { readonly row: ActorRow; readonly node: NodeId }) {
  const w = wordsOf(actorWords);
  return (
    <div class="node-choice">
      {nodes.value.map((one) => {
        const actor = row.at.get(one);
        const hasView = views.value.some((view) => view.node === one);
        const pick = (): void => {
          picked.value = one;
        };
        return (
          <button key={one} type="button" aria-pressed={one === node} onClick={pick}>
            {w.nodeName(one)} <span class="where">{actor ? stateWords(actor) : hasView ? w.absent : w.down}</span>
          </button>
        );
      })}
    </div>
  );
}

/** Maps each state to the nodes whose instance of the actor is in it. */
function activeAt(row: ActorRow): ReadonlyMap<string, readonly NodeId[]> {
  const active = new Map<string, NodeId[]>();
  for (const [node, { states = [] }] of [...row.at].sort(([a], [b]) => a - b))
    for (const id of states) active.set(id, [...(active.get(id) ?? []), node]);
  return active;
}

function Whole({ row, chart }: { readonly row: ActorRow; readonly chart: ChartView }) {
  const w = wordsOf(actorWords);
  const drawing = drawingOf(chart, layouts, 'whole');
  const active = activeAt(row);
  return (
    <section class="panel" aria-labelledby="whole-title">
      <h3 id="whole-title">{w.whole}</h3>
      {drawing === null ? (
        <p class="warn">⚠ {w.noLayout}</p>
      ) : (
        <div class="drawing" {...scrollable('whole-title')}>
          <Chart drawing={drawing} name={w.wholePicture(row.id)} active={active} />
        </div>
      )}
      <ChartLists chart={chart} active={active} />
    </section>
  );
}

function Chosen({ row, chart }: { readonly row: ActorRow; readonly chart: ChartView | null }) {
  const w = wordsOf(actorWords);
  const node = nodes.value.find((one) => one === picked.value) ?? knownLeader.value ?? state.hello.value?.node ?? 0;
  const actor = row.at.get(node);
  const drawing = chart && drawingOf(chart, layouts, 'small');
  const panel = useRef<HTMLDivElement>(null);
  // The table of actors is further down, so selecting one there would otherwise seem to do nothing.
  useEffect(() => panel.current?.scrollIntoView({ block: 'nearest' }), [row.id]);
  return (
    <section class="panel stage" aria-labelledby="chosen-title">
      <div>
        <div class="panel-head" ref={panel}>
          <h3 id="chosen-title">{chart === null ? w.serviceOf(row.id) : w.chartOf(row.id)}</h3>
          <span class="faint">{purposeOf(row.id)}</span>
          <select
            aria-label={w.actor}
            value={row.id}
            onChange={({ currentTarget }) => location.assign(`#actors/${currentTarget.value}`)}
          >
            {rows.value.map(({ id }) => (
              <option key={id}>{id}</option>
            ))}
          </select>
        </div>
        <NodeChoice row={row} node={node} />
        {chart && drawing ? (
          <>
            <div class="drawing" {...scrollable('chosen-title')}>
              <Chart
                drawing={drawing}
                name={w.picture(row.id, node, actor ? stateWords(actor) : '–')}
                active={activeAt(row)}
                current={actor?.states ?? []}
                taken={wayOf(actor?.changes ?? [], chart)}
              />
            </div>
            <Legend />
          </>
        ) : (
          <p class="faint">{chart ? w.noLayout : w.serviceNote}</p>
        )}
      </div>
      <div>
        <Events key={`${row.id} ${node}`} actor={actor} chart={chart} />
        {actor && <ActorMetrics actor={actor} node={node} />}
      </div>
    </section>
  );
}

export function ActorsPage() {
  useSubscription({ actors: true, everyMs });
  const w = wordsOf(actorWords);
  const hello = state.hello.value;
  const row = chosen.value;
  if (hello?.inspect === false) return <p class="panel warn">⚠ {w.off}</p>;
  if (row === undefined) return <p class="panel faint">{w.waiting}</p>;
  const chart = hello?.charts.find(({ id }) => id === row.chart) ?? null;
  return (
    <div class="actors-page">
      <Chosen row={row} chart={chart} />
      <section class="panel" aria-labelledby="actors-title">
        <h3 id="actors-title">{w.title}</h3>
        <Tree />
      </section>
      {chart && <Whole row={row} chart={chart} />}
    </div>
  );
}
