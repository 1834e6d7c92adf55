/** Makes one HTTP request to a local port and reads the whole response. */
import { type Agent, request } from 'node:http';
import { request as requestSecurely } from 'node:https';

export interface HttpAnswer {
  readonly status: number;
  readonly headers: NodeJS.Dict<string | string[]>;
  readonly body: Buffer;
  readonly json: Record<string, unknown>;
}

export interface HttpCall {
  readonly method?: string;
  readonly headers?: NodeJS.Dict<string>;
  readonly body?: string | Buffer;
  readonly withinMs?: number;
  /** An agent for reusing connections. Without one, each call opens its own connection. */
  readonly agent?: Agent;
  /** If set, the call uses HTTPS and trusts only this certificate. */
  readonly ca?: string;
}

/** Rejects if no complete response arrives. */
export function call(
  port: number,
  path: string,
  { method, headers, body, withinMs = 30_000, agent, ca }: HttpCall = {},
): Promise<HttpAnswer> {
  return new Promise((resolve, reject) => {
    const asked = (ca === undefined ? request : requestSecurely)(
      {
        ...(ca !== undefined && { ca }),
        host: '127.0.0.1',
        port,
        path,
        method: method ?? (body === undefined ? 'GET' : 'POST'),
        agent: agent ?? false,
        headers: { ...(body !== undefined && { 'Content-Type': 'application/json' }), ...headers },
        signal: AbortSignal.timeout(withinMs),
      },
      (response) => {
        const chunks: Buffer[] = [];
        response.on('data', (chunk: Buffer) => chunks.push(chunk));
        response.on('error', reject);
        response.on('end', () => {
          const whole = Buffer.concat(chunks);
          resolve({
            status: response.statusCode ?? 0,
            headers: response.headers,
            body: whole,
            get json() {
              return JSON.parse(whole.toString('utf8')) as Record<string, unknown>;
            },
          });
        });
      },
    );
    asked.on('error', reject);
    asked.end(body);
  });
}
