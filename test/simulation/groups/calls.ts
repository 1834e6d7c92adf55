/** Makes and records calls to consumer groups. Claims run the code of the HTTP route, on the clock of their node. */

import { Tasks } from '../../../actors/archive/tasks.ts';
import type { Appended, RequestError, StreamsView } from '../../../actors/facade.ts';
import type { Node } from '../../../actors/node.ts';
import { streamRequestOf } from '../../../actors/nodeFacade.ts';
import { type ReadRange, readMany } from '../../../actors/reads/manyRanges.ts';
import { HttpError } from '../../../api/errors.ts';
import type { GroupRow } from '../../../database/schema/groupRows.ts';
import type { Operation } from '../../../database/schema/operations.ts';
import { requestCodec, type StreamRequest } from '../../../database/schema/requests.ts';
import type { Step } from '../../../database/schema/steps.ts';
import { Claim, type ClaimAnswer } from '../../../http/groups/claim.ts';
import type { ClaimOptions, ClaimPorts } from '../../../http/groups/claimPorts.ts';
import { ClaimQueue } from '../../../http/groups/claimQueue.ts';
import { beginsInArchive } from '../../../http/load/archiveWait.ts';
import { bodyHashOf } from '../../../protocol/dedup/keys.ts';
import type { Lamport, NodeId } from '../../../protocol/epoch.ts';
import { wait } from '../../../protocol/task.ts';
import type { KeyedCall } from '../../history/groupCheckers.ts';
import type { StreamCalls, Surroundings } from '../streams/calls.ts';

/** This is so little that a claim often needs several reads for its leases. */
const readBytes = 64;

export type Steps = readonly Step<StreamRequest>[];

/** Makes one attempt to send a write. `then` receives what was logged for its first step, and for all of them. */
export type Send = (node: NodeId, then: (head: Operation | undefined, heads?: readonly Operation[]) => void) => void;
type Waiting = Parameters<ClaimPorts['write']>[1];

/** The body of the response to a claim, and the group that it came from. */
export interface Claimed {
  readonly group: GroupRow;
  readonly receipt: string;
  readonly lease: Lamport;
  readonly shared?: true;
  readonly alone?: true;
  readonly replayed?: true;
  readonly messages: readonly { readonly stream: string; readonly offset: string; readonly receipt: string }[];
}

export interface ClaimCall extends ClaimOptions {
  /** When the worker disconnects. If it has not been answered by then, the node releases the lease. */
  readonly leavesAfterMs: number | null;
}

const timeoutMs = 3000;
/** How much longer than its timeout a worker waits for a claim. */
const claimPatienceMs = 30_000;
const failed = new HttpError('OUTCOME_UNKNOWN');
const archiveHangs: RequestError = { kind: 'trouble', code: 'ARCHIVE_UNAVAILABLE', outcome: 'not_done', detail: '' };

export class GroupCalls {
  readonly keyed: KeyedCall[] = [];
  readonly #surroundings: Surroundings;
  readonly #streams: StreamCalls;
  readonly #saysSince: boolean;
  readonly #queues = new WeakMap<Node, ClaimQueue>();
  /** The highest Lamport time in any response. */
  #heard: Lamport = 0;

  constructor(surroundings: Surroundings, streams: StreamCalls, saysSince: boolean) {
    this.#surroundings = surroundings;
    this.#streams = streams;
    this.#saysSince = saysSince;
  }

  /** Workers look often, so this leaves I26 to the check after each commit. */
  view(node: NodeId): StreamsView | undefined {
    const { cluster } = this.#surroundings;
    const view = cluster.serves(node) ? cluster.node(node).facade.streams.view() : undefined;
    return view?.kind === 'view' ? view : undefined;
  }

  /** Returns the function that sends this write. */
  write(steps: Steps, hasKey = false, waiting?: Waiting): Send {
    const { cluster, requests, note } = this.#surroundings;
    const { head: first } = steps[0] as Step<StreamRequest>;
    const lease = 'receipt' in first ? first.receipt.lease : undefined;
    const what = lease === undefined ? first.kind : `${first.kind} of lease ${lease}`;
    const contents = requestCodec.encode(steps);
    const key = `group key ${this.keyed.length + 1}`;
    const answers: KeyedCall['answers'][number][] = [];
    if (hasKey) this.keyed.push({ key, answers });
    const options = hasKey && {
      key: { key, bodyHash: bodyHashOf(contents) },
      ...(this.#saysSince && { keySince: this.#heard }),
    };
    return (node, then) => {
      const request = {
        ...streamRequestOf({ steps }, { timeoutMs: waiting?.timeoutMs ?? timeoutMs }),
        ...options,
      };
      let life: ReturnType<typeof cluster.node> | undefined;
      const withdraw = (): void => {
        if (cluster.serves(node) && cluster.node(node) === life)
          cluster.ask(node, 'ingress', { type: 'claim.withdraw', request });
      };
      const answered = (answer: Appended | RequestError | null): void => {
        waiting?.until.removeEventListener('abort', withdraw);
        if (answer?.kind !== 'done') {
          note(node, `${what}: ${answer?.code ?? 'no answer'}`);
          return then(undefined);
        }
        const at = answer.firstLamport;
        const head = answer.steps?.[0]?.head;
        note(node, `${what}: ${head?.kind === 'refused' ? head.reason : 'done'} ${at}`);
        this.#heard = Math.max(this.#heard, at);
        answers.push({ at, isRefused: head?.kind === 'refused' });
        const heads = answer.steps?.map((step) => step.head) ?? [];
        for (const [i, { kind }] of heads.entries())
          if (kind === 'position' && first.kind !== 'control' && first.kind !== 'place')
            this.#streams.ledger.committed.groups.checkAnswer(lease ?? at + i, at + i);
        cluster.clock.setTimeout(() => then(head, heads), 0); // A node's callbacks must not call into it.
      };
      requests.ask<Appended | RequestError>(
        node,
        what,
        waiting ? claimPatienceMs + waiting.timeoutMs : timeoutMs,
        (settle) => {
          life = cluster.node(node);
          cluster.ask(node, 'ingress', { type: 'write.requested', request, settle });
          if (waiting?.until.aborted) withdraw();
          waiting?.until.addEventListener('abort', withdraw);
        },
        answered,
      );
    };
  }

  /** `then` receives no lease if the worker gets no messages. */
  claim(node: NodeId, name: string, call: ClaimCall, then: (leases: readonly Claimed[]) => void): void {
    const { cluster, requests } = this.#surroundings;
    let isGone = false;
    let group: GroupRow | undefined;
    const start = (settle: (answer: ClaimAnswer) => void): void => {
      const life = cluster.node(node);
      const { clock } = life.root.getSnapshot().context.ports; // It pauses and dies with the node, and so does the claim.
      const tasks = new Tasks((step) => clock.setTimeout(step, 0));
      const { streams } = life.facade;
      const queue = this.#queues.get(life) ?? new ClaimQueue(streams);
      this.#queues.set(life, queue);
      const readerFor =
        (waitMs: number): ReadRange =>
        (range, done) => {
          let isOpen = true;
          const end: typeof done = (result) => {
            if (isOpen) done(result);
            isOpen = false;
          };
          const view = this.view(node);
          if (view && beginsInArchive(view, range)) clock.setTimeout(() => end(archiveHangs), waitMs);
          this.#streams.fetch(node, range, (chunks) => end(chunks ?? { ...archiveHangs, code: 'STOPPING' }));
        };
      const ports: ClaimPorts = {
        clock,
        queue,
        view: streams.view,
        findGroup: (linearizable) =>
          wait((done) =>
            requests.point(node, { linearizable, timeoutMs }, (point) => {
              const found = point && this.view(node)?.table.groups.named(name);
              group = found?.row;
              done(found ?? failed);
            }),
          ),
        write: (steps, waiting) =>
          wait((done) => this.write(steps, false, waiting)(node, (_, heads) => done(heads ?? failed))),
        read: (ranges, waitMs) => wait((done) => readMany(readerFor(waitMs), ranges, readBytes, done)),
        spawn: (task) => tasks.run(task),
        isWorkerGone: () => isGone,
      };
      const claim = new Claim(ports, call);
      const leave = (): void => {
        isGone = true;
        claim.stopWaiting();
      };
      if (call.leavesAfterMs !== null) clock.setTimeout(leave, call.leavesAfterMs);
      tasks.run(claim.run(), (answer) => settle(answer as ClaimAnswer));
    };
    requests.ask(node, `a claim of ${call.worker}`, call.timeoutMs + claimPatienceMs, start, (answer) => {
      isGone = true;
      const first = typeof answer === 'string' && group ? JSON.parse(answer) : undefined;
      then(first ? [first, ...(first.more ?? [])].map((lease) => ({ ...lease, group })) : []);
    });
  }
}
