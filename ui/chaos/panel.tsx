/**
 * The fault injection panel, shown if chaos is enabled. A fault needs a confirmation, which says what happens and how it ends.
 */

import { signal } from '@preact/signals';
import { useState } from 'preact/hooks';
import type { Route } from '../../client/wire.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { may } from '../access.ts';
import { MissingRight } from '../account.tsx';
import { type Input, send } from '../api.ts';
import { isHeard, type Member, votes } from '../cluster.ts';
import { confirm } from '../confirm.tsx';
import { Select } from '../controls.tsx';
import { isLive, knownLeader, members, state } from '../live.ts';
import { words } from '../network/texts.ts';
import { format } from '../preferences.ts';
import { faultWords } from '../standing.tsx';
import { useDismissal } from '../useDismissal.ts';

const failure = signal<string | null>(null);
const durationsSeconds = [5, 15, 30, 60, 300];

/** A node that is killed or frozen cannot respond, so an order that `silences` the serving node fails only if that node refuses it. */
function orderFor<R extends Route>(route: R, input: Input<R>, silences = false): () => Promise<void> {
  return async () => {
    failure.value = null;
    const expectsSilence = silences && isLive.value;
    await send<R>(route, input).catch(({ code, message }) => {
      if (!expectsSilence || typeof code === 'string') failure.value = message;
    });
  };
}

/** Returns the handler of a button that gives its order once the user has confirmed it. */
const asking = (question: string, effects: readonly string[], order: () => Promise<void>) => async () => {
  if (await confirm(question, effects)) await order();
};

/** Warnings about what losing this node would cause right now. */
function warningsFor(node: NodeId, self: NodeId): readonly string[] {
  const w = words.value;
  const voters = members.value.filter(votes);
  const runs = (member: Member): boolean => isHeard(member) || member.heardBy.length > 0;
  const others = voters.filter((member) => runs(member) && member.node !== node).length;
  return [
    ...(node === knownLeader.value ? [w.killLeader] : []),
    ...(others <= voters.length / 2 ? [w.killMajority] : []),
    ...(node === self ? [w.killSelf] : []),
  ];
}

function Faults() {
  const w = words.value;
  const f = format.value;
  const nodeNow = state.now.value + state.clockOffsetMs.value;
  if (state.faults.value.length === 0) return <p class="faint">{w.noFaults}</p>;
  return (
    <ul class="active">
      {state.faults.value.map((fault) => (
        <li key={fault.id}>
          <span class="warn">⚠ {faultWords(fault, nodeNow, w, f)}</span>{' '}
          <button
            type="button"
            class="small"
            disabled={!may('admin')}
            onClick={orderFor('POST /chaos/heal', { body: { id: fault.id } })}
          >
            {w.healThis}
          </button>
        </li>
      ))}
    </ul>
  );
}

export function ChaosPanel() {
  const hello = state.hello.value;
  if (hello === null || hello.chaos === null) return null;
  const nodes = members.value.map(({ node }) => node);
  return <Offered self={hello.node} nodes={nodes} supervised={hello.chaos.supervised} />;
}

function Offered({
  self,
  nodes,
  supervised,
}: {
  readonly self: NodeId;
  readonly nodes: readonly NodeId[];
  readonly supervised: boolean;
}) {
  const w = words.value;
  const [n, setNode] = useState(supervised ? (knownLeader.value ?? self) : self);
  const peers = nodes.filter((one) => one !== n);
  const [chosenPeer, setPeer] = useState<NodeId>();
  const peer = peers.find((one) => one === chosenPeer) ?? peers[0] ?? self;
  const [oneWay, setOneWay] = useState(false);
  const [seconds, setSeconds] = useState(30);
  const ms = seconds * 1000;
  const time = format.value.span(ms);
  useDismissal(failure);
  const kill = asking(
    w.killAsk(n),
    [supervised ? w.killWill(time) : w.killForGood, ...warningsFor(n, self)],
    orderFor('POST /kill', { body: { node: n, ms } }, n === self),
  );
  const pause = asking(
    w.pauseAsk(n, time),
    [w.pauseWill, ...warningsFor(n, self)],
    orderFor('POST /chaos/pause', { body: { node: n, ms } }, n === self),
  );
  const revive = asking(w.reviveAsk(n), [w.reviveWill], orderFor('POST /chaos/revive', { body: { node: n } }));
  const heal = asking(w.healAsk, [w.healWill], orderFor('POST /chaos/heal', { body: {} }));
  const cut = asking(
    (oneWay ? w.cutOneWayAsk : w.cutAsk)(n, peer, time),
    [oneWay ? w.cutOneWayWill(n, peer) : w.cutWill],
    orderFor('POST /chaos/cut', { body: { node: n, peer, ms, ...(oneWay && { oneWay }) } }),
  );
  return (
    <section class="panel chaos" aria-labelledby="chaos">
      <div class="panel-head">
        <h3 id="chaos">⚠ {w.chaos}</h3>
      </div>
      <p class="faint">{w.chaosIntro}</p>
      <MissingRight grant="admin" />
      <fieldset class="orders" disabled={!may('admin')}>
        <Select label={w.node} choices={supervised ? nodes : [self]} value={n} onChoose={setNode} />
        <Select
          label={w.forSeconds}
          value={seconds}
          choices={durationsSeconds}
          textOf={w.seconds}
          onChoose={setSeconds}
        />
        <button type="button" class="danger" onClick={kill}>
          {w.kill}
        </button>
        <button type="button" class="danger" onClick={pause}>
          {w.pauseNode}
        </button>
        {supervised && (
          <button type="button" onClick={revive}>
            {w.revive}
          </button>
        )}
      </fieldset>
      {nodes.length > 1 && (
        <fieldset class="orders" disabled={!may('admin')}>
          <Select label={`${n} ${w.and}`} choices={peers} value={peer} onChoose={setPeer} />
          <Select
            label={w.direction}
            value={oneWay}
            choices={[false, true]}
            textOf={(isOneWay) => (isOneWay ? w.oneWay : w.bothWays)}
            onChoose={setOneWay}
          />
          <button type="button" class="danger" onClick={cut}>
            {w.cut}
          </button>
          <button type="button" onClick={heal}>
            {w.heal}
          </button>
        </fieldset>
      )}
      <Faults />
      <div role="status">
        {failure.value !== null && (
          <p class="bad">
            ⚠ {w.chaosFailed}: <span lang="en">{failure.value}</span>
          </p>
        )}
      </div>
    </section>
  );
}
