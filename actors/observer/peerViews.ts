/**
 * Collects the views that peers send.
 *
 * Views are parsed once per tick, and only a few per peer. Excess views, malformed views and views of another node are dropped.
 */

import type { NodeId } from '../../protocol/epoch.ts';
import type { NodeView, SeenView } from '../observation.ts';
import { readView } from './viewText.ts';

/** A peer sends one view per tick, but on a bad link several can arrive together. */
const maxUnread = 4;

interface Received {
  /** The views received since the last tick, with their arrival times. */
  unread: { readonly bytes: Buffer; readonly at: number }[];
  newest: { readonly view: NodeView; readonly at: number } | null;
}

export class PeerViews {
  readonly #received = new Map<NodeId, Received>();
  /** The number of views that were dropped. */
  refused = 0;

  arrived(peer: NodeId, bytes: Buffer, at: number): void {
    const received = this.#received.getOrInsertComputed(peer, () => ({ unread: [], newest: null }));
    received.unread.push({ bytes, at });
    if (received.unread.length <= maxUnread) return;
    received.unread.shift();
    this.refused++;
  }

  /** Returns the views received since the last tick, in order. For a peer that sent none, repeats its latest view. */
  turn(now: number): SeenView[] {
    return [...this.#received].flatMap(([peer, received]) => {
      const fresh = received.unread.splice(0).flatMap(({ bytes, at }) => {
        const view = readView(bytes);
        if (view && view.node === peer && isNewer(view, received.newest?.view)) {
          received.newest = { view, at };
          return [received.newest];
        }
        this.refused++;
        return [];
      });
      const shown = fresh.length > 0 || !received.newest ? fresh : [received.newest];
      return shown.map(({ view, at }) => ({ ageMs: now - at, view }));
    });
  }

  forget(): void {
    this.#received.clear();
  }
}

/** The sequence number starts again at 1 when a node restarts. */
const isNewer = (view: NodeView, before: NodeView | undefined): boolean =>
  before === undefined || view.boot !== before.boot || view.seq > before.seq;
