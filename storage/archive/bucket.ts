/** An object store in a bucket. S3 and the XML API of Cloud Storage share this protocol, and a `Provider` has their differences. */
import { createHash } from 'node:crypto';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { absent, type Backend, type Page, StoreFailure, taken } from './backend.ts';
import { type Answer, type HttpClient, piecesOf, type Request, type Server } from './http.ts';
import { errorCodeOf, textOf, textsOf } from './xml.ts';

export interface Provider {
  readonly server: Server;
  /** The bucket's URL, without a trailing slash. */
  readonly bucketUrl: string;
  /** The headers that make a PUT fail with 412 if the object exists. */
  readonly createOnly: Readonly<Record<string, string>>;
  /** Returns the request's headers with credentials added. */
  authorize(request: Request): Promise<Request['headers']>;
  /** Says what an error means and what to do, if it is about credentials, permissions or the region. */
  explain(answer: Answer, code: string): string | undefined;
}

/** A page has at most 1,000 names of at most 1 KiB, each with some metadata. */
const listingBytesMax = 4 * 2 ** 20;
/** S3 returns an empty page if it found only delete markers. This is enough for those that deltas leave in several years. */
const emptyPagesMax = 100_000;
/** R2 allows one write a second to a name, and the uploader's probe writes its name twice. */
const rewritePauseMs = 1100;
const versionedWarning =
  'the bucket is versioned, so deletions free no space and slow down listings: make sure that a lifecycle rule removes noncurrent versions and expired delete markers';

const encoded = (text: string): string =>
  encodeURIComponent(text).replace(/[!'()*]/g, (one) => `%${one.charCodeAt(0).toString(16).toUpperCase()}`);
/** Stores sort by the bytes of UTF-8. */
const isBefore = (a: string, b: string): boolean => Buffer.from(a).compare(Buffer.from(b)) < 0;

/** Hashing a whole chunk at once would hold up writes and heartbeats for 50 ms or more. */
async function md5Of(parts: readonly Uint8Array[]): Promise<string> {
  const hash = createHash('md5');
  for (const piece of piecesOf(parts)) {
    for (const part of piece) hash.update(part);
    await nextTurn();
  }
  return hash.digest('base64');
}

function generalAdviceOf(status: number, code: string): string | undefined {
  if (code === 'NoSuchBucket') return 'the bucket does not exist: create it, or correct its name';
  if (code === 'BadDigest') return 'the upload was damaged on its way: if this persists, check the network';
  if (status === 409) return 'another request changed the object at the same time: try again';
  if (status === 429 || code === 'SlowDown') return 'the store is limiting the rate of requests: try again later';
  if (status === 501) return 'the store lacks a feature that the archive needs, such as conditional writes: upgrade it';
  if (status >= 500) return 'the store is failing: try again later, or check its status';
  return undefined;
}

export class BucketBackend implements Backend {
  readonly #http: HttpClient;
  readonly #provider: Provider;
  readonly #prefix: string;
  /** Undefined once the warning has been given. */
  #warn: ((message: string) => void) | undefined;

  constructor(http: HttpClient, provider: Provider, prefix: string, warn?: (message: string) => void) {
    this.#http = http;
    this.#provider = provider;
    this.#prefix = prefix;
    this.#warn = warn;
  }

  async create(name: string, body: readonly Uint8Array[]): Promise<void> {
    const headers = {
      ...this.#provider.createOnly,
      'content-type': 'application/octet-stream',
      'content-md5': await md5Of(body),
    };
    const put = (): Promise<Answer> => this.#send({ method: 'PUT', url: this.#urlOf(name), headers, body });
    let answer = await put();
    if (answer.status === 429) answer = await sleep(rewritePauseMs).then(put);
    if (answer.status === 412) throw taken(name);
    // The ETag tells a store from a web server that answers 200 to everything.
    if (answer.status !== 200 || answer.headers.etag === undefined) throw this.#failure(answer);
  }

  async get(name: string, offset: number, length: number): Promise<Buffer> {
    const headers = { range: `bytes=${offset}-${offset + length - 1}` };
    const url = this.#urlOf(name);
    const answer = await this.#send({ method: 'GET', url, headers, maxBytes: length, rangeOffset: offset });
    const { status, body } = answer;
    if (status === 200 && answer.headers.etag !== undefined) return body;
    if (status === 416) return Buffer.alloc(0); // The range starts at or after the end.
    if (status === 404 && errorCodeOf(body) === 'NoSuchKey') throw absent(name);
    if (status !== 206) throw this.#failure(answer);
    const [, first, size] = /^bytes (\d+)-\d+\/(\d+|\*)$/.exec(answer.headers['content-range'] ?? '') ?? [];
    if (Number(first) === offset && (body.length === length || offset + body.length === Number(size))) return body;
    throw this.#violation('returned another range than the one requested');
  }

  async list(prefix: string, after: string): Promise<Page> {
    const query = `list-type=2&prefix=${encoded(this.#prefix + prefix)}`;
    let from = after === '' || isBefore(after, prefix) ? '' : `&start-after=${encoded(this.#prefix + after)}`;
    for (let page = 0; page < emptyPagesMax; page++) {
      const url = new URL(`${this.#provider.bucketUrl}?${query}${from}`);
      const answer = await this.#send({ method: 'GET', url, headers: {}, maxBytes: listingBytesMax });
      const xml = answer.body.toString();
      if (answer.status !== 200 || !xml.trimEnd().endsWith('</ListBucketResult>')) throw this.#failure(answer);
      const { names, isLast } = this.#pageIn(xml, this.#prefix + prefix, this.#prefix + after);
      if (isLast || names.length > 0) return { names, isLast };
      const token = textOf(xml, 'NextContinuationToken');
      if (!token) throw this.#violation('does not say where its listing continues');
      const next = `&continuation-token=${encoded(token)}`;
      if (next === from) break;
      from = next;
    }
    throw new StoreFailure('the listing has too many empty pages: add a lifecycle rule that removes delete markers');
  }

  async remove(name: string): Promise<void> {
    const answer = await this.#send({ method: 'DELETE', url: this.#urlOf(name), headers: {} });
    const { status, body } = answer;
    const isGone = status === 204 || (status === 200 && body.length === 0) || errorCodeOf(body) === 'NoSuchKey';
    if (!isGone) throw this.#failure(answer);
    if (answer.headers['x-amz-delete-marker'] !== 'true') return;
    this.#warn?.(versionedWarning);
    this.#warn = undefined;
  }

  close(): void {
    this.#http.close();
  }

  #pageIn(xml: string, prefix: string, after: string): Page {
    // Some tools create an empty object for a folder. That of the archive itself has no name within it.
    const keys = textsOf(xml, 'Key').filter((key) => key !== this.#prefix);
    if (!keys.every((key, at) => !isBefore(key, prefix) && isBefore(keys[at - 1] ?? after, key)))
      throw this.#violation('does not list the requested names in order');
    // With start-after, SeaweedFS may go on past the last name that has the prefix.
    const names = keys.filter((key) => key.startsWith(prefix)).map((key) => key.slice(this.#prefix.length));
    return { names, isLast: names.length < keys.length || textOf(xml, 'IsTruncated') !== 'true' };
  }

  #urlOf(name: string): URL {
    return new URL(`${this.#provider.bucketUrl}/${(this.#prefix + name).split('/').map(encoded).join('/')}`);
  }

  async #send(request: Request): Promise<Answer> {
    return this.#http.send(this.#provider.server, { ...request, headers: await this.#provider.authorize(request) });
  }

  #failure(answer: Answer): StoreFailure {
    const code = errorCodeOf(answer.body);
    const advice =
      this.#provider.explain(answer, code) ??
      generalAdviceOf(answer.status, code) ??
      (code === ''
        ? `the server does not answer like an object store: ${this.#provider.server.advice}`
        : "the store refused the request: look up this code in the store's documentation");
    return new StoreFailure(`${advice} (${`HTTP ${answer.status} ${code}`.trim()})`);
  }

  #violation(what: string): StoreFailure {
    return new StoreFailure(`the store ${what}: check any proxy in front of it, or choose another store`);
  }
}
