/** Lets tokens try samples, and collects every result that disagrees with the manual. */
import type { Call } from '../../../../api/call.ts';
import { calls } from '../../../../api/calls.ts';
import type { Grant, TokenFor } from '../../../../api/rights.ts';
import { type Effect, forbiddenChanges, reservedKeys, Token } from './manual.ts';
import { authorization, type SceneNode } from './node.ts';
import { headersOf } from './options.ts';
import type { Sample } from './sample.ts';
import type { Scene } from './scene.ts';
import type { Answer, Request } from './sending.ts';
import type { Change } from './state.ts';

export type Way = 'HTTP' | 'the socket' | 'a joint write';

const patterns = calls.map(
  (call) => [call, new RegExp(`^${call.path.replace(/:\w+/g, '[^/?]+').replace(/\*\w+/, '.+')}(?:\\?|$)`)] as const,
);

export function callOf({ method, url }: Request): Call {
  const [call] = patterns.find(([each, path]) => each.method === method.replace('HEAD', 'GET') && path.test(url)) ?? [];
  if (!call) throw new Error(`${method} ${url} is a sample of no declared call`);
  return call;
}

const socketHeaders = ['Content-Type', 'Idempotency-Key', 'Key-Since', 'Lamport-Time', 'Log-Id'];

export function waysOf(sample: Sample): readonly Way[] {
  const { method, onSocket } = callOf(sample);
  const isPage = method !== 'GET' || !sample.url.startsWith('/v1/stream/') || sample.url.includes('envelope=true');
  const fits = isPage && Object.keys(sample.headers).every((name) => socketHeaders.includes(name));
  if (!onSocket || !fits) return ['HTTP'];
  return onSocket === 'joint' ? ['HTTP', 'the socket', 'a joint write'] : ['HTTP', 'the socket'];
}

/** Variations of a sample with the parameters and headers that many calls share. The key is a reserved one. */
export function withSharedOptions(sample: Sample, { logId }: Scene): readonly Sample[] {
  const call = callOf(sample);
  const values = { 'Lamport-Time': '1', 'Log-Id': logId, 'Idempotency-Key': reservedKeys, 'Key-Since': '1' };
  const shared = Object.entries(values).filter(([name]) => headersOf(call).includes(name));
  const headers = { ...sample.headers, ...Object.fromEntries(shared) };
  const rights: readonly Grant[] = call.isKeyed ? [...sample.rights, `key:${reservedKeys}`] : sample.rights;
  const [path, query] = sample.url.split('?');
  const parameters = new URLSearchParams(query);
  if (call.query?.timeout && !parameters.has('timeout')) parameters.set('timeout', '30000');
  const queries = call.query?.consistency
    ? ['session', 'linearizable'].map((consistency) => `${parameters}&consistency=${consistency}`)
    : [`${parameters}`];
  if (shared.length === 0 && !call.query?.timeout) return [];
  return queries.map((each) => ({ ...sample, rights, headers, url: `${path}?${each}` }));
}

export interface Attempt {
  readonly sample: Sample;
  readonly way: Way;
  /** Without rights, the request has no token. */
  readonly may: readonly Grant[] | undefined;
  /** How a failure names the token. */
  readonly title: string;
  /** Whether the token has the rights of the sample and must succeed, or lacks one of them and must change nothing. */
  readonly isEntitled: boolean | undefined;
}

const listOf = (changes: readonly Change[]): string =>
  changes.map(({ kind, name }) => `${kind} ${name}`.trim()).join(', ');

export class Trial {
  readonly faults: string[] = [];
  readonly #node: SceneNode;
  readonly #tokenFor: TokenFor;
  #keys = 0;

  constructor(node: SceneNode, tokenFor: TokenFor) {
    this.#node = node;
    this.#tokenFor = tokenFor;
  }

  async run(attempt: Attempt): Promise<void> {
    const { sample, way, may, title, isEntitled } = attempt;
    const token = new Token(may ?? [], this.#tokenFor);
    const key = `${sample.headers['Idempotency-Key'] ?? ''}${this.#keys++}`;
    this.#node.grant(token.may);
    const answer = await this.#send(attempt, key);
    const effect = withKey(await this.#node.takeEffect(), key);

    const request = `${sample.method} ${sample.url} ${sample.body ?? ''}`;
    const report = (fault: string): void =>
      void this.faults.push(`${request.slice(0, 200)}\n  by ${title}, over ${way}: ${fault}`);
    const forbidden = forbiddenChanges(token, effect);
    if (forbidden.length > 0) report(`the manual does not let it change ${listOf(forbidden)}`);
    else if (isEntitled === false && effect.changes.length > 0) report(`it has changed ${listOf(effect.changes)}`);
    const revealed = this.#secretsIn(answer, token).filter((secret) => !JSON.stringify(sample).includes(secret));
    if (revealed.length > 0) report(`the manual does not let it see ${revealed.join(', ')}`);
    const isAsPlanned = sample.isConflict ? answer.status === 409 : answer.status < 400;
    if (isEntitled ? !isAsPlanned : answer.status >= 500) report(`it got ${answer.status} ${answer.body.slice(-400)}`);
  }

  #send({ sample, way, may }: Attempt, key: string): Promise<Answer> {
    const { connections, scene } = this.#node;
    const { 'Idempotency-Key': isKeyed, ...others } = sample.headers;
    const headers = { ...others, ...(may && authorization) };
    if (way === 'a joint write') {
      // The first part changes nothing and needs no further right, so it shows whether the second has a check of its own.
      const first = sample.url.startsWith('/v1/groups/') ? { receipt: scene.receipts.lost } : { appends: [] };
      const body = `${JSON.stringify(first)}\n${sample.body}`;
      return connections.overSocket({ ...sample, headers, body }, [`first-${key}`, key]);
    }
    const request = { ...sample, headers: { ...headers, ...(isKeyed && { 'Idempotency-Key': key }) } };
    if (callOf(sample).isWebSocket) return connections.asWebSocket(request);
    return way === 'HTTP' ? connections.overHttp(request) : connections.overSocket(request);
  }

  /** The secrets in the response that the token may not read. A response may repeat the token's own rights. */
  #secretsIn({ headers, body }: Answer, token: Token): readonly string[] {
    const text = `${JSON.stringify(headers)} ${body}`.replace(/\b(?:read|write)[:=][\w./-]+/g, (right) =>
      token.may.includes(right as Grant) ? '' : right,
    );
    const secrets = [...this.#node.scene.secrets].filter(([secret]) => text.includes(secret));
    return secrets.filter(([, rights]) => !rights.some((right) => token.has(right))).map(([secret]) => secret);
  }
}

const withKey = ({ changes, ...facts }: Effect, key: string): Effect => ({
  changes: changes.length > 0 ? [...changes, { kind: 'key', name: key }] : changes,
  ...facts,
});
