/** Reads the cluster's addresses and the token from the arguments and the environment. */

import { type Environment, Reader, type ReadText } from '../../server/config/reader.ts';
import { tokenAccepted, tokenLengthMax } from '../../server/config/variables.ts';
import { ownUrl } from '../../server/health.ts';
import type { Arguments } from './arguments.ts';

export interface Target {
  readonly urls: readonly string[];
  readonly timeoutMs: number;
  /** Reads the token on every call, because its file may have changed. Absent if there is no token. */
  readonly auth?: () => string;
  /** Replaces the global `fetch`, which may be set to use a proxy. */
  readonly fetch?: typeof fetch;
  /** Set if the only address is that of the node in this container. */
  readonly isOwnNode?: true;
  /** Set if the token comes from a folder of `openLog`, and so has every right. */
  readonly hasAllRights?: true;
}

/** Adds a line to the report of an empty listing if a token may have hidden something. */
export const noteOnRights = ({ auth, hasAllRights }: Target): string =>
  auth && !hasAllRights ? 'The listing has only what your token may read.\n' : '';

/** The log of `openLog` in this folder. folderTarget.ts finds its address. */
export interface Folder extends Pick<Target, 'timeoutMs'> {
  readonly dir: string;
}

const variable = 'DISTRIBUTED_LOG_URLS';
/** The image sets this, so that the command finds the node that the same environment describes. */
const ownNodeVariable = 'DISTRIBUTED_LOG_OWN_NODE';
/** The addresses that `distributed-log start` uses. */
const defaultUrls = 'http://127.0.0.1:8001,http://127.0.0.1:8002,http://127.0.0.1:8003';
const secondsMax = 86_400;

export const targetWords = {
  values: ['urls', 'dir', 'timeout'],
  help: `  --urls URL,URL        node addresses (default: ${variable}, or ports 8001 to 8003 on this machine)
  --dir FOLDER          use the log that openLog() keeps in this folder, whether or not its program is running
  --timeout SECONDS     timeout per call, including retries (default: 10)`,
  environment: 'The token is read from API_TOKEN, or from the file named by API_TOKEN_FILE.',
} as const;

/** Returns undefined if `given.faults` has any errors, including those found here. */
export function targetOf(given: Arguments, env: Environment, readText: ReadText): Target | undefined {
  const name = given.has('urls') ? '--urls' : variable;
  const reader = new Reader(env, readText);
  const named = given.text('urls') ?? reader.text(variable);
  const isOwnNode = named === undefined && reader.flag(ownNodeVariable);
  const text = named ?? (isOwnNode ? ownUrl(env) : defaultUrls);
  const urls = text.split(/[\s,]+/).filter((one) => one !== '');
  for (const fault of urls.flatMap((url) => faultOf(url) ?? [])) given.faults.push(`${name}: ${fault}`);
  const timeoutMs = timeoutOf(given);
  const token = tokenBy(reader);
  for (const { variable, value, accepted } of reader.faults)
    given.faults.push(`${variable}: ${value}; accepted: ${accepted}`);
  if (given.faults.length > 0) return undefined;
  const auth = (): string => tokenBy(new Reader(env, readText)) ?? '';
  return { urls: urls.map(addressOf), timeoutMs, ...(token !== null && { auth }), ...(isOwnNode && { isOwnNode }) };
}

/** Like `targetOf`, for a command line with `--dir`. */
export function folderOf(given: Arguments): Folder | undefined {
  given.exclude('urls', 'dir');
  const folder = { dir: given.text('dir') ?? '', timeoutMs: timeoutOf(given) };
  return given.faults.length > 0 ? undefined : folder;
}

function timeoutOf(given: Arguments): number {
  const seconds = given.text('timeout') ?? '10';
  const timeoutMs = /^\d+(?:\.\d+)?$/.test(seconds) ? Number(seconds) * 1000 : 0;
  if (timeoutMs < 1 || timeoutMs > secondsMax * 1000)
    given.faults.push(`--timeout: ${seconds}; accepted: seconds, up to ${secondsMax}`);
  return timeoutMs;
}

const tokenBy = (reader: Reader): string | null => reader.secret('API_TOKEN', tokenAccepted, 1, tokenLengthMax);

/** Accepts addresses without http://, or with a trailing slash. */
const addressOf = (text: string): string => (/^[a-z]+:\/\//i.test(text) ? text : `http://${text}`).replace(/\/+$/, '');

function faultOf(text: string): string | undefined {
  const url = URL.canParse(addressOf(text)) ? new URL(addressOf(text)) : undefined;
  // Don't echo the URL, because it may contain a password.
  if (url !== undefined && (url.username !== '' || url.password !== ''))
    return `${url.host} has a user name or password; set API_TOKEN instead`;
  const isSound = url !== undefined && /^https?:$/.test(url.protocol) && url.search === '' && url.hash === '';
  return isSound ? undefined : `${text}; accepted: addresses such as http://127.0.0.1:8001`;
}
