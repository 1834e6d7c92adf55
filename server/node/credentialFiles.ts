/** Loads the certificate and the tokens of the HTTP server from their files, and reloads them when they change. */
import { readFile } from 'node:fs/promises';
import type { LogLines } from '../../actors/ports.ts';
import type { Credential } from '../../diagnosis/cluster/problems.ts';
import { describeValidity, isValidAt } from '../../diagnosis/cluster/validity.ts';
import type { NamedToken } from '../../http/auth/access.ts';
import { parseTokens, tokensIn } from '../../http/auth/tokenFile.ts';
import { type Certificate, validityOf } from '../../http/connections/certificate.ts';
import type { HttpServer } from '../../http/server.ts';
import { isLoopback } from '../config/reader.ts';
import { type Config, hasToken } from '../config.ts';
import { type Following, followFiles } from './followedFiles.ts';

export class CredentialFiles {
  certificate: Certificate | undefined;
  tokens: readonly NamedToken[] | undefined;
  /** Set once the server exists. From then on it receives every change. */
  server: Pick<HttpServer, 'useCertificate' | 'useTokens'> | undefined;
  readonly #followed = new Map<Credential, Following>();

  /** Throws if a file is invalid. */
  constructor(
    { tls, tokens, tokensFile }: Pick<Config, 'tls' | 'tokens' | 'tokensFile'>,
    log: LogLines,
    everyMs?: number,
  ) {
    if (tls) {
      const take = ([cert = '', key = '']: readonly string[]): string => this.#takeCertificate({ cert, key });
      this.#followed.set(
        'certificate',
        followFiles({ what: 'certificate (TLS_CERT, TLS_KEY)', paths: [tls.cert, tls.key], take }, log, everyMs),
      );
    }
    if (tokens) this.tokens = tokensIn(tokens);
    if (tokensFile) {
      const take = ([text = '']: readonly string[]): string => this.#takeTokens(tokensIn(text));
      const salvage = (): Promise<string> => this.#salvageTokens(tokensFile);
      this.#followed.set(
        'tokens',
        followFiles({ what: 'tokens (TOKENS_FILE)', paths: [tokensFile], take, salvage }, log, everyMs),
      );
    }
  }

  /** The credentials whose files could not be reloaded. */
  get refused(): readonly Credential[] {
    return [...this.#followed].flatMap(([credential, files]) => (files.isRefused() ? [credential] : []));
  }

  /** A certificate that clients would refuse never replaces one that they accept. */
  #takeCertificate(certificate: Certificate): string {
    const now = Date.now();
    const validity = validityOf(certificate);
    if (!isValidAt(validity, now) && this.certificate && isValidAt(validityOf(this.certificate), now))
      throw new Error(`the new certificate ${describeValidity(validity, now)}`);
    this.certificate = certificate;
    this.server?.useCertificate(certificate);
    return `it ${describeValidity(validity, now)}`;
  }

  #takeTokens(tokens: readonly NamedToken[]): string {
    this.tokens = tokens;
    const ended = this.server?.useTokens(tokens) ?? 0;
    const names = [...new Set(tokens.map(({ name }) => name))].join(', ') || 'none';
    return `${names}${ended > 0 ? `; ${ended} connections with revoked tokens were closed` : ''}`;
  }

  /** A mistake in the file must not keep a revoked token alive. A file that is missing or forbidden has no valid line. */
  async #salvageTokens(path: string): Promise<string> {
    const text = await readFile(path, 'utf8').catch((error) =>
      ['ENOENT', 'EACCES'].includes(error.code) ? '' : undefined,
    );
    // Other errors, such as a lack of file descriptors, say nothing about the file.
    if (text === undefined) return 'the current tokens stay in use';
    return `only its valid lines are in use (${this.#takeTokens(parseTokens(text).tokens)})`;
  }

  stop(): void {
    for (const files of this.#followed.values()) files.stop();
  }
}

/** Warns if tokens would cross the network unencrypted. Returns undefined otherwise. */
export function clearTextWarning(config: Config): string | undefined {
  const { tls, host } = config;
  if (tls || isLoopback(host) || !hasToken(config)) return undefined;
  return `clients reach ${host} over plain HTTP, so anyone on the network path can read tokens and messages. Set TLS_CERT and TLS_KEY, or put an HTTPS proxy in front of this port`;
}
