/**
 * Keeps a table without packed jobs, which gets only the expansion of the committed log, and compares the nodes' tables
 * with it (I39).
 */

import type { CommitAdvanced } from '../../../actors/runtime/events.ts';
import { type StreamSizes, streamSizes } from '../../../database/schema/limits.ts';
import type { StreamId } from '../../../database/schema/rows.ts';
import { streamWritesOf } from '../../../database/table/committed.ts';
import type { StreamTable } from '../../../database/table/table.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import type { SimulatedCluster } from '../../support/simulatedCluster.ts';
import { differencesOf, slotCountOf, tableWithoutSlots } from '../../support/tableReadings.ts';

export class Expansion {
  readonly table: StreamTable;
  /** The offset and text of each message, by the id of its stream. */
  readonly messages = new Map<StreamId, [offset: number, text: string][]>();
  /** How many packed jobs the comparisons have covered. */
  comparedSlots = 0;
  readonly #cluster: () => SimulatedCluster;
  readonly #stepsPerRow: number;
  #commit = 0;
  #steps = 0;
  /** How many steps there had been when each node was last compared. */
  readonly #comparedAt = new Map<NodeId, number>();

  /**
   * `sizes` are those of the nodes, because the space for copies depends on them. A comparison reads every row, so a node is compared
   * again only after `stepsPerRow` further steps for each.
   */
  constructor(cluster: () => SimulatedCluster, sizes: Partial<StreamSizes> | undefined, stepsPerRow: number) {
    this.table = tableWithoutSlots({ ...streamSizes, ...sizes });
    this.#cluster = cluster;
    this.#stepsPerRow = stepsPerRow;
  }

  /** Call this with every event of the cluster. */
  readonly event = (id: NodeId, target: string, event: { readonly type: string }): void => {
    if (target !== 'ingress' || event.type !== 'commit.advanced') return;
    for (const batch of (event as unknown as CommitAdvanced).batches) this.#committed(batch);
    if (this.#steps > (this.#comparedAt.get(id) ?? 0) + this.#stepsPerRow * this.table.size) this.compare(id);
  };

  #committed(batch: Batch): void {
    if (batch.endIndex <= this.#commit) return;
    this.#commit = batch.endIndex;
    for (const { steps, firstAt } of streamWritesOf(batch.copy())) {
      this.table.apply(steps, firstAt);
      this.#steps += steps.length;
      let at = firstAt;
      for (const { head, messages } of steps) {
        const texts = messages.map((message, i): [number, string] => [at + 1 + i, `${message}`]);
        if (head.kind === 'append') this.messages.set(head.id, [...(this.messages.get(head.id) ?? []), ...texts]);
        if (head.kind === 'delete') for (const id of head.removed) this.messages.delete(id);
        at += 1 + messages.length;
      }
    }
  }

  /** Returns false if the node has not applied the same writes. */
  compare(id: NodeId): boolean {
    const cluster = this.#cluster();
    const view = cluster.serves(id) ? cluster.node(id).facade.streams.view() : undefined;
    if (view?.kind !== 'view' || view.table.appliedTo !== this.table.appliedTo) return false;
    const table = view.table as StreamTable;
    const differences = differencesOf(table, this.table);
    const words = (): string => `at commit ${view.commitIndex}, node ${id} differs in its ${differences.join(', ')}`;
    cluster.invariants.check(differences.length === 0, 'I39', words);
    this.comparedSlots += slotCountOf(table);
    this.#comparedAt.set(id, this.#steps);
    return true;
  }
}
