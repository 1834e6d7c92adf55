/** Chooses the tokens that try a sample, besides the one with the sample's own rights. Pure. */
import { type Grant, rights } from '../../../../api/rights.ts';
import { covers, reservedKeys, toAddJobs, toConsume, toManage } from './manual.ts';
import type { Sample } from './sample.ts';

/** The tokens that the manual names, and some that come close to those. */
export const usualTokens: readonly (readonly Grant[])[] = [
  [],
  ...rights.map((right) => [right]),
  ['read:notes/', 'write:notes/'],
  ['read=notes/note-json', 'write=fresh/one', 'no-fork'],
  toConsume('billing', 'orders/*'),
  toConsume('mail', 'jobs/mail/*'),
  toAddJobs('mail'),
  ['read:jobs/mail/'],
  ['read:jobs/mail/', 'write:jobs/mail/'],
  toManage('mail'),
  [...toManage('mail'), 'read=dead/mail'],
  ['read:dead/', 'write:dead/'],
];

/** The streams that samples create. */
const freshStreams = ['fresh/one', 'fresh/two', 'jobs/mail/fresh', 'jobs/fresh/fresh', 'jobs/mail/schedules/fresh'];

/** The rights to each of these streams, and to each folder above it. */
function rightsTo(streams: readonly string[]): readonly Grant[] {
  const folders = streams.flatMap((name) => [...name.matchAll(/\//g)].map(({ index }) => name.slice(0, index + 1)));
  return (['read', 'write'] as const).flatMap((right) => [
    ...[...new Set(folders)].map((folder): Grant => `${right}:${folder}`),
    ...streams.map((name): Grant => `${right}=${name}`),
  ]);
}

export class Tokens {
  readonly #streams: readonly string[];
  readonly #allRights: readonly Grant[];

  constructor(sceneStreams: readonly string[]) {
    this.#streams = [...sceneStreams, ...freshStreams];
    this.#allRights = [...rights, `key:${reservedKeys}`, ...rightsTo(this.#streams)];
  }

  /** The widest token without this right. If that cannot make a change, neither can a narrower one. */
  lacking(right: Grant, sample: Sample): readonly Grant[] {
    return [...sample.rights, ...this.#allRights].filter((held) => !covers(held, right));
  }

  /** A token for only the streams and jobs that the request names. It shows what the request does to others. */
  forNamesIn({ url, body = '' }: Sample): readonly Grant[] {
    const words = new Set(`${url} ${body}`.split(/[^\w.-]+/));
    const named = this.#streams.filter(
      (name) => words.has(name.split('/').at(-1) ?? '') && !/\/(?:progress|attempts|steps)\//.test(name),
    );
    return named.flatMap((name): Grant[] => [`read=${name}`, `write=${name}`]);
  }
}
