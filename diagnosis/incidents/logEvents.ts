/** Turns the node's log lines into the events of the incident history. Pure. */
import type { LogFields } from '../../actors/ports.ts';
import type { EventKind, Why } from '../../api/incidentKinds.ts';
import type { PastEvent } from '../../api/incidentShapes.ts';
import type { Cause } from '../../protocol/election/fitness.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { sicknessOf } from '../cluster/sickness.ts';

export type UntimedEvent = Omit<PastEvent, 'at' | 'until'>;

const whys: Readonly<Record<string, Why>> = {
  closed: 'closed',
  silent: 'silent',
  'handed over': 'handed_over',
  'stepped down': 'stepped_down',
  renewed: 'renewed',
  'no majority': 'no_majority',
  'newer leader': 'superseded',
  stuck: 'stuck',
};

const kinds: Readonly<Record<string, EventKind>> = {
  election_started: 'campaigns',
  leader_elected: 'follows',
  leader_lost: 'lost_leader',
  leader_stepped_down: 'steps_down',
  handover_started: 'hands_over',
  handover_failed: 'handover_failed',
  peer_connected: 'link_up',
  peer_heard: 'link_up',
  peer_disconnected: 'link_down',
  peer_silent: 'link_down',
  peer_slow: 'link_slow',
  disk_slow: 'disk_slow',
  disk_full: 'disk_full',
  disk_has_room: 'disk_has_room',
  node_recovering: 'recovering',
  node_fit: 'fit',
  clocks_disagree: 'clocks_apart',
  clocks_agree: 'clocks_agree',
  node_started: 'voters',
  voters_changed: 'voters',
  format_agreed: 'format',
  log_trimmed: 'trimmed',
  archive_on: 'archive_on',
  archive_off: 'archive_off',
  archive_limited: 'archive_limited',
  retention_set: 'retention_set',
  log_damaged: 'damaged',
  log_healed: 'healed',
  log_lost: 'log_lost',
  node_failed: 'failed',
};

const whole = (value: unknown): number | undefined => (typeof value === 'number' ? value : undefined);

/** The event that a log line describes, or null if the history does not record such lines. */
export function eventOfLogLine(self: NodeId, event: string, fields: LogFields = {}): UntimedEvent | null {
  if (event === 'deed') return callOf(fields);
  if (event === 'node_sick') return sickOf(fields);
  const kind = kinds[event];
  if (kind === undefined) return null;
  const leader = whole(fields.leader ?? fields.lost);
  const why = whys[String(fields.why)];
  const ms = whole(fields.ms ?? fields.unheard_ms);
  const [epoch, peer, first_id, format] = [
    fields.epoch,
    fields.peer ?? fields.about,
    fields.first_id,
    fields.format,
  ].map(whole);
  const [seconds, bytes, revision] = [fields.seconds, fields.bytes, fields.revision].map(whole);
  const voters = Array.isArray(fields.voters) ? (fields.voters as NodeId[]) : undefined;
  return {
    kind: kind === 'follows' && leader === self ? 'leads' : kind,
    ...(epoch !== undefined && { epoch }),
    ...(leader !== undefined && { leader }),
    ...(peer !== undefined && { peer }),
    ...(why && kind !== 'follows' && { why }),
    ...(ms !== undefined && { ms }),
    ...(voters && { voters }),
    ...(first_id !== undefined && { first_id }),
    ...(format !== undefined && { format }),
    ...(kind === 'archive_limited' && seconds !== undefined && { seconds }),
    ...(kind === 'retention_set' && { bytes: bytes ?? 0, seconds: seconds ?? 0 }),
    ...(revision !== undefined && { revision }),
    ...(kind === 'trimmed' && revision === undefined && { automatic: true }),
  };
}

function sickOf({ about, cause, ms, others_ms, failures, ago_ms }: LogFields): UntimedEvent {
  const sick = { kind: 'sick', peer: Number(about), sickness: sicknessOf[cause as Cause] } as const;
  if (cause === 'clock') return { ...sick, ahead_ms: Number(ms) };
  if (cause === 'unsteady') return { ...sick, failures: Number(failures), ms: Number(ago_ms) };
  return { ...sick, ms: Number(ms), others_ms: Number(others_ms) };
}

/** A line of the audit log (http/auth/auditLog.ts). The caller is left out, because more people may read incidents than that log. */
function callOf({ what, outcome: said, revision, changed }: LogFields): UntimedEvent | null {
  const outcome = `${said}`.startsWith('OUTCOME_UNKNOWN') ? 'unknown' : said;
  if (changed === false || (outcome !== 'done' && outcome !== 'begun' && outcome !== 'unknown')) return null;
  return { kind: 'admin_call', call: `${what}`, outcome, ...(typeof revision === 'number' && { revision }) };
}
