/** The progress of consumer groups, as `GET /v1/streams?groups=true` lists it for a backup. Pure. */

import { isDying } from '../../database/reading/groupState.ts';
import { offsetText, timeText } from '../../database/schema/envelopes.ts';
import { covers, isResting, type Position } from '../../database/schema/groupRows.ts';
import { noStream } from '../../database/schema/letters.ts';
import type { Stream } from '../../database/schema/packing.ts';
import type { Group } from '../../database/table/groups/group.ts';
import type { GroupsSnapshot } from '../../database/table/groups/table.ts';
import type { ListedGroup, ListedPosition } from '../groupStatus.ts';
import { settingsOf, shownTenantOf } from './groupSettings.ts';
import { queueFieldsOf } from './queueSettings.ts';

export function groupsLineOf({ all }: GroupsSnapshot): string {
  const groups = all.map(
    (group): ListedGroup => ({
      ...settingsOf(group.row),
      queue: group.row.queue && queueFieldsOf(group.row.queue),
      letters: takenLettersOf(group),
      tenants: listTenants(group),
    }),
  );
  return `${JSON.stringify({ groups })}\n`;
}

function listTenants({ limiter: { tenantSettings } }: Group): ListedGroup['tenants'] {
  return tenantSettings.size > 0 ? Array.from(tenantSettings, (entry) => shownTenantOf(...entry)) : undefined;
}

function takenLettersOf({ letters }: Group): ListedGroup['letters'] {
  const finished: string[] = [];
  const replaying: string[] = [];
  for (const { offset, waitsIn } of letters.taken.values())
    (waitsIn === noStream ? finished : replaying).push(offsetText(offset));
  return { finished_to: offsetText(letters.passed.offset), finished, replaying };
}

/** Returns undefined if no group reads the stream. In its own dead letters, a group has nothing to list but a pause. */
export function positionsIn(groups: GroupsSnapshot, stream: Stream): ListedPosition[] | undefined {
  const { id, name, count } = stream.row;
  // Only a restore gives a stream a place that is older than itself. Any other place follows from the stream's messages.
  const restoredPlaces = groups.readyTimesIn(stream.row).filter(({ since }) => since < id);
  const positions: ListedPosition[] = [];
  for (const group of groups.covering(name)) {
    const position = group.positionOf(stream);
    const isOwnLetters = !covers(group.row.streams, name);
    if (isOwnLetters && !position?.isPaused) continue;
    const place = restoredPlaces.find((each) => each.group === group.row.id);
    positions.push({
      group: group.row.name,
      unacknowledged: isOwnLetters ? 0 : count - (position?.count ?? 0),
      ...(position?.isPaused && { paused: true }),
      ...(position && failureOf(group, position)),
      ...(place && { ready_since: offsetText(place.since) }),
    });
  }
  return positions.length > 0 ? positions : undefined;
}

/** The failures of a replayed letter are left out, because they must not count against the stream's next message. */
function failureOf({ row }: Group, position: Position): Partial<ListedPosition> {
  // A backup does not hold the `tries` of a step, and a restore must not kill its job for having used more than the queue's.
  const outlivesTries = position.tries !== undefined && !position.isDead && row.tries > 0;
  const failures = outlivesTries ? Math.min(position.failures, row.tries - 1) : position.failures;
  const { error, isDead, backoff, letter } = position;
  if (failures === 0 || letter) return {};
  return {
    failures,
    ...(error !== null && { error }),
    ...(isDead && { permanent: true }),
    // A restore could not tell a rest from a back-off, which no event ends. So the job runs once, and its steps say how long it rests.
    ...(backoff && !isDying(position) && !isResting(position) && { retry_at: timeText(backoff.until) }),
  };
}
