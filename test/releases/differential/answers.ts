/**
 * Turns a response into a text that is the same in every run. Pure.
 *
 * Bodies are compared as text, so that a value that is no longer byte-exact shows. Offsets, leases and the ids of streams are Lamport
 * times, which depend on a node's own background tasks. They are numbered in the order of their appearance, so their identity
 * still counts.
 */
import type { Answer } from './node.ts';

const detailPattern = /,"detail":("(?:[^"\\]|\\.)*")/g;

export const detailsIn = ({ body }: Answer): string =>
  [...body.matchAll(detailPattern)].map(([, detail]) => detail).join(' ');

/** What differs between two runs of the same release, and the numbers of the release and its log format. */
const replacements: readonly (readonly [pattern: RegExp, replacement: string])[] = [
  [detailPattern, ''],
  // The fields that a queue's counts and a list of steps have gained since the release.
  [/("retrying":\d+),"parked":0/g, '$1'],
  [/(\],"count":\d+),"offset":"\w+"/g, '$1'],
  [/127\.0\.0\.1:\d+/g, 'ADDRESS'],
  [/\b(?:[\da-z]{8}-(?:[\da-f]{16}|-[\da-z]{12})|[\da-f]{24})\b/g, 'JOB_ID'],
  [/\b[\da-f]{16}-\d+\b/g, 'LOG_ID'],
  [/2030-02-(?:0[5-9]|10)T[\d:.]+Z/g, 'END_OF_BACK_OFF'], // The ten days of scenes.ts, less a random part.
  [/("disk":)"\w+"/g, '$1"DISK"'],
  [/("cursor":)"[\w-]{20,}"/g, '$1"CURSOR"'],
  [/("(?:log_bytes|free_bytes|missing)":)\d+/g, '$1FIGURE'],
  [/("release":)"[^"]+"/g, '$1"VERSION"'],
  [/(log-format"?: ?"?|"(?:agreed|known|format)":)\d+/g, '$1FORMAT'],
  [/(lamport-time"?: ?"?)[1-9]\d*/g, '$1TIME'],
  [/^(etag: ).*[^\d"\n].*$/gm, '$1TAG'],
  [/(dlog_session=\d+\.)[\w-]{43}(?=\.)/g, '$1SIGNATURE'],
];

/** These responses consist of measurements, so only the names of their fields are compared. */
const measuredPaths = /^\/(?:health|lamport_time|cluster\/space|incidents|metrics)\/?(?:[?#]|$)/i;
/** The fields that those responses have gained since the release. All others must be the same. */
const addedFields: readonly string[] = [];
/** These change with every release. differential.soak.test.ts checks that they keep their names. */
const documentPaths = /^\/(?:openapi\.json|docs|dashboard)/i;

function bodyOf(url: string, { status, headers, body }: Answer): string {
  const isJson = `${headers['content-type']}`.startsWith('application/json');
  if (status >= 400) return isJson || !headers['content-type'] ? body : '';
  if (documentPaths.test(url) || `${headers['content-type']}`.startsWith('text/html')) return '';
  if (!measuredPaths.test(url) || body === '') return body;
  const fields = isJson ? Object.keys(JSON.parse(body)) : [];
  return fields.filter((field) => !addedFields.includes(field)).join();
}

function headerLines({ headers, body }: Answer): readonly string[] {
  const isWhole = (length: unknown): boolean =>
    body === '' || body.includes('\ufffd') || Number(length) === Buffer.byteLength(body);
  const textOf = (name: string, value: unknown): string => {
    if (name === 'content-length' && isWhole(value)) return 'LENGTH';
    // The allowed methods are a set, whose order means nothing (RFC 9110 §10.2.1).
    return name === 'allow' ? `${value}`.split(', ').sort().join(', ') : `${value}`;
  };
  return Object.entries(headers)
    .filter(([name]) => name !== 'date' && name !== 'last-modified')
    .map(([name, value]) => `${name}: ${textOf(name, value)}`)
    .sort();
}

const offsetPattern = /(\d{16})(?=_\d{16})/g;
const timeFieldPattern =
  /(?<="(?:lease|lamport_timestamp|last_index|commit_index|revision)":|etag: "|"stream":"[^"]{1,999}","id":|stream-id"?: ?"?)(\d+)/g;
const receiptPattern = /(?<="receipt":")(\w+)\.(\w+)\.(\w+)\.(\w+)\.\w+/g;

/** The numbers that the Lamport times of a scene have been given. */
export type Numbering = Map<number, number>;

/** Adds the Lamport times that are new to `numbering`. The first line of the result is the status and the error's code. */
export function textOf(url: string, answer: Answer, numbering: Numbering): string {
  const numberOf = (time: number): string => {
    if (time === 0) return '0';
    if (!numbering.has(time)) numbering.set(time, numbering.size + 1);
    return `#${numbering.get(time)}`;
  };
  const code = answer.status >= 400 ? /"code":"(\w+)"/.exec(answer.body)?.[1] : undefined;
  let text = [`${answer.status} ${code ?? ''}`.trim(), ...headerLines(answer), bodyOf(url, answer)].join('\n');
  for (const [pattern, replacement] of replacements) text = text.replace(pattern, replacement);
  // A read by prefix ends where the log does, which may be after the write of a background task.
  if (url.includes('*')) text = text.replace(/^(stream-next-offset: ).*/m, '$1END');
  return text
    .replace(offsetPattern, (time) => numberOf(Number(time)))
    .replace(timeFieldPattern, (time) => numberOf(Number(time)))
    .replace(receiptPattern, (_, stream, lease, offset, count) =>
      [...[stream, lease, offset].map((time) => numberOf(Number.parseInt(time, 36))), count].join('.'),
    );
}
