/** Lets a seeded bug show the leader's shortcuts a group that differs from the real one. */

import type { decideShortcut } from '../../../../database/decide/jobs/shortcuts.ts';
import type { Group } from '../../../../database/table/groups/group.ts';

type Now = Parameters<typeof decideShortcut>[0];

/** The real methods keep their own `this`, because they use private fields. */
export const overlaid = <T extends object>(real: T, members: object): T =>
  new Proxy(real, {
    get(_, name) {
      const member = Reflect.get(name in members ? members : real, name);
      return typeof member === 'function' ? member.bind(real) : member;
    },
  });

export function seeing(now: Now, membersOf: (group: Group) => object): Now {
  const get = (id: number): Group | undefined => {
    const group = now.table.groups.get(id);
    return group && overlaid(group, membersOf(group));
  };
  return { ...now, table: overlaid(now.table, { groups: overlaid(now.table.groups, { get }) }) };
}
