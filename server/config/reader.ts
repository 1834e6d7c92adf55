/**
 * Parses environment variables, with one method per type, and collects the errors.
 *
 * After an error, a method returns a fallback value so that reading can continue and all errors are reported together. Errors
 * never contain the value of a secret.
 */
import { parseTokens } from '../../http/auth/tokenFile.ts';
import { type ArchiveLocation, parseArchiveUrl } from '../../storage/archive/location.ts';
import { messageOf } from '../messageOf.ts';
import {
  flag,
  hostsAccepted,
  type IntegerName,
  integers,
  nodeUrlsAccepted,
  originsAccepted,
  peersAccepted,
  type Range,
  ranges,
  secretAccepted,
  secretLengthMin,
  tokenLengthMax,
  tokensAccepted,
} from './variables.ts';

export type Environment = Readonly<Record<string, string | undefined>>;
/** Returns the text of a file, or throws if it cannot be read. */
export type ReadText = (path: string) => string;

export interface PeerAddress {
  readonly id: number;
  readonly host: string;
  readonly port: number;
}

export interface ArchiveConfig {
  readonly location: ArchiveLocation;
  /** The variables of AWS and Google Cloud, which hold the store's address and credentials. */
  readonly env: Environment;
}

export interface ConfigFault {
  readonly variable: string;
  /** The value as given, `(hidden)` for a secret, or `(not set)`. */
  readonly value: string;
  readonly accepted: string;
}

const notSet = '(not set)';
const hidden = '(hidden)';
const visible = /^[\x21-\x7e]+$/;
const hostName = /^[A-Za-z0-9]([A-Za-z0-9._-]*[A-Za-z0-9])?$/;
const ipv6 = /^[0-9A-Fa-f:.]*:[0-9A-Fa-f:.]*$/;

const isHost = (host: string): boolean => host.length <= 255 && (hostName.test(host) || ipv6.test(host));

/** Whether the host can only be reached from this machine. */
export const isLoopback = (host: string): boolean =>
  host === 'localhost' || host === '::1' || /^127(\.\d{1,3}){3}$/.test(host);

/** Whether this is an origin in the form that browsers send: no path and no trailing slash. */
function isOrigin(text: string): boolean {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  return url !== undefined && /^https?:$/.test(url.protocol) && url.origin === text;
}

const wordsForOn = ['1', 'true', 'yes', 'on'];

/** Splits a list of hosts as web frameworks write it: at commas, semicolons or spaces, and perhaps as a JSON array. */
const splitHosts = (text: string): readonly string[] => text.match(/[^\s,;"'[\]]+/g) ?? [];

/** Removes a scheme, a port and a path, and writes `*.example.com` as `.example.com`. */
const normalizeHost = (entry: string): string =>
  entry
    .toLowerCase()
    .replace(/^\w+:\/\//, '')
    .replace(/[:/].*/, '')
    .replace(/^\*\./, '.');

/** A name, or a domain with a leading dot. Container names may have underscores, although DNS names should not. */
const isHostPattern = (text: string): boolean => /^\.?[\w-]+(?:\.[\w-]+)*\.?$/.test(text);

/** An origin, optionally followed by the path prefix of a proxy, without a trailing slash. */
const isNodeUrl = (text: string): boolean => isOrigin(text.replace(/(?<!\/)(\/[\w.~-]+)+$/, ''));

function parseInteger(text: string, { min, max }: Range): number | undefined {
  if (!/^[+-]?\d{1,15}$/.test(text)) return undefined;
  const value = Number(text);
  return value >= min && value <= max ? value : undefined;
}

function parsePeer(text: string): PeerAddress | undefined {
  const match = /^(\d+)@(?:\[([^\]]+)\]|([^:[\]]+)):(\d+)$/.exec(text);
  if (match === null) return undefined;
  const [, idText = '', bracketed, plain, portText = ''] = match;
  const id = parseInteger(idText, ranges.NODE_ID);
  const port = parseInteger(portText, ranges.PEER_PORT);
  const host = bracketed ?? plain ?? '';
  const valid = bracketed === undefined ? hostName.test(host) : ipv6.test(host);
  return id === undefined || port === undefined || !valid ? undefined : { id, host, port };
}

export class Reader {
  readonly faults: ConfigFault[] = [];
  readonly #env: Environment;
  readonly #readText: ReadText;

  constructor(env: Environment, readText: ReadText) {
    this.#env = env;
    this.#readText = readText;
  }

  /** An empty variable counts as unset, because compose files and systemd units pass empty values. */
  text(name: string): string | undefined {
    const value = this.#env[name]?.trim();
    return value === '' ? undefined : value;
  }

  fault(variable: string, accepted: string, value = this.text(variable) ?? notSet): void {
    this.faults.push({ variable, value, accepted });
  }

  /** Whether none of these variables has an error so far. */
  isSound(...names: readonly string[]): boolean {
    return !this.faults.some(({ variable }) => names.includes(variable));
  }

  /** The variable is required if `byDefault` is undefined. */
  integer(name: IntegerName, byDefault: number | undefined): number {
    const text = this.text(name);
    const value = text === undefined ? byDefault : parseInteger(text, ranges[name]);
    if (value === undefined) this.fault(name, integers(ranges[name]));
    return value ?? byDefault ?? ranges[name].min;
  }

  flag(name: string, byDefault = false): boolean {
    const text = this.text(name)?.toLowerCase();
    if (text === undefined) return byDefault;
    if (['0', 'false', 'no', 'off'].includes(text)) return false;
    if (!wordsForOn.includes(text)) this.fault(name, flag);
    return true;
  }

  host(name: string, byDefault: string): string {
    const text = this.text(name) ?? byDefault;
    const host = text.replace(/^\[(.*)\]$/, '$1');
    if (!isHost(host)) this.fault(name, 'address or name');
    return host;
  }

  word<T extends string>(name: string, words: readonly T[], byDefault: T): T {
    const text = this.text(name)?.toLowerCase() ?? byDefault;
    const word = words.find((known) => known === text);
    if (word === undefined) this.fault(name, words.join(', '));
    return word ?? byDefault;
  }

  /** A secret from the variable or from the file that `<name>_FILE` names. */
  secret(name: string, accepted: string, lengthMin: number, lengthMax: number): string | null {
    return this.#secrets(name, accepted, lengthMin, lengthMax, 1);
  }
  /** During rotation, this returns two secrets separated by a space. */
  clusterSecret(): string | null {
    return this.#secrets('CLUSTER_SECRET', secretAccepted, secretLengthMin, tokenLengthMax, 2);
  }

  #secrets(name: string, accepted: string, lengthMin: number, lengthMax: number, countMax: number): string | null {
    const fileName = `${name}_FILE`;
    const path = this.text(fileName);
    let secret = this.text(name);
    if (path !== undefined) {
      if (secret !== undefined) {
        this.fault(fileName, `only one of ${name} and ${fileName}`);
        return null;
      }
      try {
        secret = this.#readText(path);
      } catch (error) {
        this.fault(fileName, `a readable file (${messageOf(error)})`);
        return null;
      }
    }
    if (secret === undefined) return null;
    const words = [...new Set(secret.trim().split(/\s+/))];
    const isGood = (word: string): boolean =>
      visible.test(word) && word.length >= lengthMin && word.length <= lengthMax;
    if (words.length > countMax || !words.every(isGood)) {
      if (path === undefined) this.fault(name, accepted, hidden);
      else this.fault(fileName, `a file that holds ${accepted}`);
      return null;
    }
    return words.join(' ');
  }

  /** Returns the lines of a token file. Many hosts allow no line breaks in a variable, but each line ends with its digest anyway. */
  namedTokens(): string | null {
    const lines = this.text('TOKENS')?.replaceAll(/(sha256:[\da-f]{64})[\s;]+/gi, '$1\n');
    if (lines === undefined) return null;
    const { faults } = parseTokens(lines);
    if (faults.length > 0) this.fault('TOKENS', `${tokensAccepted} (${faults.join('; ')})`, hidden);
    return lines;
  }

  /** Two file paths, of which either both or neither must be set. */
  pair(certName: string, keyName: string): { readonly cert: string; readonly key: string } | null {
    const [cert, key] = [this.text(certName), this.text(keyName)];
    if (cert !== undefined && key !== undefined) return Object.freeze({ cert, key });
    if (cert !== undefined) this.fault(keyName, `a file, because ${certName} is set`);
    if (key !== undefined) this.fault(certName, `a file, because ${keyName} is set`);
    return null;
  }

  /** A URL that is refused is not shown, because it may contain credentials. */
  archive(): ArchiveConfig | null {
    const text = this.text('ARCHIVE_URL');
    if (text === undefined) return null;
    const location = parseArchiveUrl(text);
    if ('fault' in location) {
      this.fault('ARCHIVE_URL', location.fault, hidden);
      return null;
    }
    const ofStores = Object.entries(this.#env).filter(([name]) => /^(?:AWS|GOOGLE|GCE|STORAGE)_/.test(name));
    return Object.freeze({ location, env: Object.fromEntries(ofStores) });
  }

  origins(): readonly string[] {
    const origins = (this.text('ALLOWED_ORIGINS') ?? '').split(',').map((origin) => origin.trim());
    const given = origins.filter((origin) => origin !== '');
    if (given.some((origin) => !isOrigin(origin))) this.fault('ALLOWED_ORIGINS', originsAccepted);
    return given;
  }

  /**
   * Django and other frameworks read this variable too, so their spellings are accepted. IP addresses need no entry.
   * A list with `*` counts as unset, so that loopback keeps its protection.
   *
   * A list always includes the name that the node listens on, because the health check calls it by that name (health.ts).
   */
  allowedHosts(ownHost: string): readonly string[] {
    const entries = splitHosts(this.text('ALLOWED_HOSTS') ?? '');
    if (entries.length === 0 || entries.includes('*')) return [];
    const names = entries.filter((entry) => !ipv6.test(entry)).map(normalizeHost);
    if (!names.every(isHostPattern)) this.fault('ALLOWED_HOSTS', hostsAccepted);
    return [...names, ownHost.toLowerCase()];
  }

  nodeUrls(): ReadonlyMap<number, string> {
    const urls = new Map<number, string>();
    const given = (this.text('NODE_URLS') ?? '').split(',').map((one) => one.trim());
    for (const one of given.filter((text) => text !== '')) {
      const [, idText = '', url = ''] = /^(\d+)@(.+)$/.exec(one) ?? [];
      const id = parseInteger(idText, ranges.NODE_ID);
      if (id !== undefined && isNodeUrl(url) && !urls.has(id)) urls.set(id, url);
      else {
        this.fault('NODE_URLS', nodeUrlsAccepted);
        break;
      }
    }
    return urls;
  }

  peers(): readonly PeerAddress[] | undefined {
    const text = this.text('PEERS');
    const peers = text?.split(',').map((peer) => parsePeer(peer.trim()));
    const known = peers?.filter((peer) => peer !== undefined);
    const unique = (of: (peer: PeerAddress) => string): boolean => new Set(known?.map(of)).size === known?.length;
    if (
      peers === undefined ||
      known === undefined ||
      known.length !== peers.length ||
      !unique(({ id }) => `${id}`) ||
      !unique(({ host, port }) => `${host.toLowerCase()} ${port}`)
    ) {
      this.fault('PEERS', peersAccepted);
      return undefined;
    }
    return known;
  }
}
