/**
 * HTTP requests to an embedded node. The global `fetch` belongs to the application, which may have replaced it, or pointed it at a
 * proxy that cannot reach this machine's loopback address. So these requests have connections of their own.
 */
import { Agent, type IncomingMessage, request } from 'node:http';

export class Loopback {
  readonly #agent = new Agent({ keepAlive: true });

  /** It covers only what the client needs: headers in an object, a body of text or bytes, and no redirects. */
  readonly fetch: typeof fetch = (url, { method, headers, body, signal } = {}) =>
    new Promise((resolve, reject) => {
      const sent = request(`${url}`, {
        agent: this.#agent,
        method,
        headers: {
          ...(headers as object),
          ...(body != null && { 'Content-Length': Buffer.byteLength(body as string) }),
        },
        signal: signal ?? undefined,
      });
      sent.on('response', (incoming) => resolve(responseOf(incoming))).on('error', reject);
      sent.end(body ?? undefined);
    });

  close(): void {
    this.#agent.destroy();
  }
}

function responseOf(incoming: IncomingMessage): Response {
  const { statusCode: status = 0, statusMessage: statusText = '' } = incoming;
  const headers = Object.entries(incoming.headers).map(([name, value]): [string, string] => [name, `${value}`]);
  const hasBody = status !== 204 && status !== 304;
  if (!hasBody) incoming.resume();
  return new Response(hasBody ? bodyOf(incoming) : null, { status, statusText, headers });
}

function bodyOf(incoming: IncomingMessage): ReadableStream<Uint8Array> {
  const chunks = incoming[Symbol.asyncIterator]();
  return new ReadableStream({
    async pull(controller) {
      const { done, value } = await chunks.next();
      if (done) controller.close();
      else controller.enqueue(value);
    },
    cancel: () => void incoming.destroy(),
  });
}
