/** Lists streams. Only the full client has this call. */
import { InvalidAnswer } from './errors.ts';
import { ask, type StreamSource } from './streamCalls.ts';
import { Attempts } from './tries.ts';
import type { ListedFolder, ListedStream, ListOptions } from './types.ts';

export function listStreams(source: StreamSource, options: ListOptions): Promise<(ListedStream | ListedFolder)[]> {
  const { prefix = '', after = '', limit = 1_000, delimiter, signal, timeoutMs = source.timeoutMs } = options;
  const query = new URLSearchParams({ prefix, after, limit: `${limit}`, ...(delimiter && { delimiter }) });
  return ask(source, {
    until: Date.now() + timeoutMs,
    signal,
    tries: new Attempts('read'),
    call: (tryMs) => ({ path: `/v1/streams?${query}&timeout=${tryMs}` }),
    read: async ({ response }) => {
      const lines = (await response.text()).split('\n');
      const isComplete = lines.pop() === '';
      const entries = lines.map((line) => Object(JSON.parse(line)));
      if (isComplete && entries.every(({ stream, folder }) => typeof (stream ?? folder) === 'string')) return entries;
      throw new InvalidAnswer('a list of streams');
    },
  });
}
