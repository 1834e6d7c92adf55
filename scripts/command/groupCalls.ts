/** The calls to consumer groups. They are retried as described in streamCalls.ts, and leave the JSON of messages unparsed. */
import type { GroupStatus, GroupSummary } from '../../client/node.ts';
import { nameAccepted, namePattern } from '../../http/auth/tokenFile.ts';
import { elementsOf, membersOf } from '../../http/request/json.ts';
import type { Arguments } from '../arguments.ts';
import { objectIn } from './nodeCall.ts';
import type { StoredMessage } from './storedLines.ts';
import { listingOf, type StreamCalls } from './streamCalls.ts';

export type GroupSettings = Omit<GroupSummary, 'lag' | 'leased' | 'backing_off' | 'dead'>;
export interface Lease {
  readonly receipt: string;
  readonly messages: readonly (StoredMessage & { readonly receipt: string })[];
}

export function checkGroupName(name: string, place: string, given: Arguments): void {
  if (!namePattern.test(name)) given.faults.push(`${place}: ${name || '(nothing given)'}; accepted: ${nameAccepted}`);
}

/** Unlike `log.listGroups()`, this asks the same log as the other `calls`, with their consistency. */
export const listGroups = async (calls: StreamCalls): Promise<readonly GroupSummary[]> =>
  (await calls.call({ path: '/v1/groups' }, listingOf<GroupSummary>)).rows;

/** The calls to one group. All of them go to the same log. */
export class GroupCalls {
  readonly #calls: StreamCalls;
  readonly #path: string;

  constructor(calls: StreamCalls, name: string) {
    this.#calls = calls;
    this.#path = `/v1/groups/${name}`;
  }

  get(): Promise<GroupStatus> {
    return this.#calls.call({ path: this.#path }, objectWith<GroupStatus>('behind'));
  }

  put(body: object): Promise<{ readonly settings: GroupSettings; readonly isNew: boolean }> {
    return this.#calls.call(this.#request('PUT', '', body), (answer, bytes) => {
      const settings = objectWith<GroupSettings>('lease_ms')(answer, bytes);
      return settings && { settings, isNew: answer.status === 201 };
    });
  }

  async delete(): Promise<void> {
    const isDeleted = ({ status, headers }: Response) => (status === 204 && headers.has('Lamport-Time')) || undefined;
    await this.#calls.call({ path: this.#path, method: 'DELETE' }, isDeleted);
  }

  /** Resolves with null if no stream is ready. With `waits`, the node first waits for half of `--timeout`. */
  claim(worker: string, max: number, waits: boolean): Promise<Lease | null> {
    const request = { ...this.#request('POST', '/claim', { worker, max }), query: waits ? {} : { timeout: '0' } };
    return this.#calls.call(request, (answer, bytes) => (answer.status === 204 ? null : leaseOf(answer, bytes)));
  }

  async renew(receipt: string): Promise<void> {
    await this.#calls.call(this.#request('POST', '/renew', { receipt }), objectWith('offsets'));
  }

  /** A repeat with the same key succeeds again, instead of finding that the lease has ended. */
  async ack(receipt: string, key: string): Promise<void> {
    const request = this.#request('POST', '/ack', { receipt }, { 'Idempotency-Key': key });
    await this.#calls.call(request, objectWith('offsets'));
  }

  #request(method: string, verb: string, body: object, more = {}) {
    const headers = { 'Content-Type': 'application/json', ...more };
    return { method, path: this.#path + verb, headers, body: JSON.stringify(body) };
  }
}

const objectWith =
  <T extends object>(field: string) =>
  ({ ok }: Response, bytes: Buffer): T | undefined => {
    const body = objectIn(bytes.toString());
    return ok && body !== undefined && field in body ? (body as T) : undefined;
  };

interface SentLease {
  readonly receipt: string;
  readonly messages: readonly { stream: string; offset: string; base64?: string; receipt: string }[];
}

function leaseOf(answer: Response, bytes: Buffer): Lease | undefined {
  const lease = objectWith<SentLease>('receipt')(answer, bytes);
  const envelopes = lease && elementsOf(membersOf(Buffer.from(bytes.toString().trim()))?.get('messages'));
  if (!lease || !envelopes) return undefined;
  const values = envelopes.map((envelope) => membersOf(envelope)?.get('value')?.toString());
  const messages = lease.messages.map(({ base64 = '', ...message }, i) => ({
    ...message,
    value: values[i] ?? Buffer.from(base64, 'base64'),
  }));
  return { receipt: lease.receipt, messages };
}
