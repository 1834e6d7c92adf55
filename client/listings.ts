/** Lists streams and consumer groups. Only the full client has these calls. */
import { InvalidAnswer, LogError } from './errors.ts';
import { groupPathOf } from './groupCalls.ts';
import { ask, type StreamSource } from './streamCalls.ts';
import { Attempts } from './tries.ts';
import type { CallOptions, GroupStatus, GroupSummary, ListedFolder, ListedStream, ListOptions } from './types.ts';

/** Reads an answer with one JSON object per line. Each must have a text in one of the `names` fields. */
function askLines<T>(source: StreamSource, path: string, options: CallOptions, ...names: string[]): Promise<T[]> {
  return ask(source, {
    overHttp: true,
    until: Date.now() + (options.timeoutMs ?? source.timeoutMs),
    signal: options.signal,
    tries: new Attempts('read'),
    call: (tryMs) => ({ path: `${path}${path.includes('?') ? '&' : '?'}timeout=${tryMs}` }),
    read: async ({ response }) => {
      const lines = (await response.text()).split('\n');
      const isComplete = lines.pop() === '';
      const entries = lines.map((line) => Object(JSON.parse(line)));
      if (isComplete && entries.every((entry) => names.some((name) => typeof entry[name] === 'string'))) return entries;
      throw new InvalidAnswer(`a list of ${names[0]}s`);
    },
  });
}

function listStreams(source: StreamSource, options: ListOptions = {}): Promise<(ListedStream | ListedFolder)[]> {
  const { prefix = '', after = '', limit = 1_000, delimiter } = options;
  const query = new URLSearchParams({ prefix, after, limit: `${limit}`, ...(delimiter && { delimiter }) });
  return askLines(source, `/v1/streams?${query}`, options, 'stream', 'folder');
}

const listGroups = (source: StreamSource, options: CallOptions = {}): Promise<GroupSummary[]> =>
  askLines(source, '/v1/groups', options, 'group');

async function describeGroup(source: StreamSource, name: string, options: CallOptions = {}) {
  const [group] = await askLines<GroupStatus>(source, groupPathOf(name), options, 'group');
  if (group?.group === name) return group;
  throw new LogError('UNREACHABLE', `the answer does not describe the group ${name}`);
}

export const listings = { listStreams, listGroups, describeGroup };
