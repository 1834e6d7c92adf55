/** Shows a node's role or reachability as a word and a symbol, never by color alone, and names injected faults. */
import type { ActiveFault } from '../api/live/protocol.ts';
import type { Standing } from './cluster.ts';
import type { Formats } from './format.ts';
import { words } from './preferences.ts';
import type { Words } from './words.ts';

export const roleWord = (standing: Standing, w: Words): string => w[`role_${standing}`];

export function markOf(standing: Standing): string {
  if (standing === 'leading') return '★';
  if (standing === 'unheard') return '✕';
  if (standing === 'unknown') return '?';
  return standing === 'follower' ? '●' : '◔';
}
export function toneOf(standing: Standing): 'lead' | 'good' | 'bad' | 'faint' | 'warn' {
  if (standing === 'leading') return 'lead';
  if (standing === 'follower') return 'good';
  if (standing === 'unheard') return 'bad';
  return standing === 'unknown' || standing === 'copying' ? 'faint' : 'warn';
}

export const StandingMark = ({ standing }: { readonly standing: Standing }) => (
  <span class={`standing ${toneOf(standing)}`}>
    <span aria-hidden="true">{markOf(standing)}</span> {roleWord(standing, words.value)}
  </span>
);

export function faultWords(fault: ActiveFault, nowMs: number, w: Words, f: Formats): string {
  const peer = fault.peer === undefined ? '*' : String(fault.peer);
  const what =
    fault.what === 'cut'
      ? w.faultCut(fault.node, peer)
      : fault.what === 'pause'
        ? w.faultPause(fault.node)
        : w.faultKilled(fault.node);
  return fault.healsAtWallMs === null ? what : `${what}, ${w.healsIn(f.span(fault.healsAtWallMs - nowMs))}`;
}
