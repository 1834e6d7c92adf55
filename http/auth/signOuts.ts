/**
 * The sessions of browsers that have signed out. Each is an empty stream that expires with its cookie, so that every node refuses
 * a copy of that cookie, even after a restart.
 */

import type { NodeFacade } from '../../actors/facade.ts';
import { HttpError } from '../../api/errors.ts';
import type { CreateRequest } from '../../database/schema/requests.ts';
import type { Session } from './access.ts';

/** Even a token that may only read can sign out, so it must not be able to fill the log that way. */
const maxSignOutsPerHour = 100;

const streamNameFor = ({ expiresAt }: Session): string => `dashboard/signed-out/${expiresAt}`;

export class SignOuts {
  readonly #node: NodeFacade;
  /** By the token's name, the sign-outs at this node in the current hour. */
  readonly #counts = new Map<string, number>();
  #hour = 0;

  constructor(node: NodeFacade) {
    this.#node = node;
  }

  /** A node that has not read its log yet knows of none. Its dashboard must still be able to show what is wrong with it. */
  has(session: Session): boolean {
    const view = this.#node.streams.view();
    return view.kind === 'view' && view.table.named(streamNameFor(session)) !== undefined;
  }

  /** Counts a sign-out against its token's limit, and returns the request that ends the session. */
  admit(session: Session): CreateRequest {
    const hour = Math.floor(Date.now() / 3_600_000);
    if (hour !== this.#hour) this.#counts.clear();
    this.#hour = hour;
    const { name: token } = session.caller;
    const count = this.#counts.get(token) ?? 0;
    if (count >= maxSignOutsPerHour)
      throw new HttpError('OVERLOADED', `${token} has signed out ${count} times within this hour`);
    this.#counts.set(token, count + 1);
    return {
      kind: 'create',
      name: streamNameFor(session),
      expiresAt: new Date(session.expiresAt).toISOString(),
      contentType: null,
      ttlSeconds: null,
      keep: false,
      fork: null,
      close: true,
    };
  }
}
