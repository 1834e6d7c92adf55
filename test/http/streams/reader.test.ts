/** A live reader gets its messages from the commits that wake it, and goes to the disk only for those that it has missed. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { StreamListener, StreamsFacade, StreamsView } from '../../../actors/facade.ts';
import { HttpError } from '../../../api/errors.ts';
import type { StreamChunk } from '../../../database/schema/chunks.ts';
import { StreamReader } from '../../../http/streams/reader.ts';
import { append, create, StreamWorld } from '../../support/streamWorld.ts';

const Reader = suite('a live stream reader');

function aReader() {
  const world = new StreamWorld();
  world.write(create('a'));
  const view = { kind: 'view', table: world.table, start: 0 } as unknown as StreamsView;
  const chunks: StreamChunk[] = [];
  const seen = { diskReads: 0, isStalled: false };
  let listener: StreamListener = () => {};
  const streams: Partial<StreamsFacade> = {
    view: () => view,
    read: async ({ after, tail }) => {
      seen.diskReads++;
      return chunks.filter(({ at }) => at > after && at < tail);
    },
    watch: (_, given) => {
      listener = given;
      return () => {};
    },
  };
  const reader = new StreamReader(streams as StreamsFacade, view, world.row('a'), world.row('a').tail);
  reader.watch(
    () => {},
    () => seen.isStalled,
  );
  const commit = (text: string): void => {
    const { tail: previous, count: earlier } = world.row('a');
    world.write(append('a', {}, text));
    chunks.push({ at: world.row('a').tail - 1, previous, earlier, messages: [Buffer.from(text)], time: 1 });
    listener(chunks.at(-1)!);
  };
  const next = async (): Promise<string> => {
    const messages = await reader.next();
    return messages instanceof HttpError ? messages.code : messages.map(({ value }) => value).join();
  };
  return { reader, seen, commit, next };
}

Reader('keeps the messages that are committed while it waits for its turn', async () => {
  const { reader, seen, commit, next } = aReader();
  commit('1');
  reader.refresh();
  commit('2');
  assert.is(await next(), '1');
  commit('3');
  reader.refresh();
  assert.equal([await next(), seen.diskReads], ['2,3', 0]);
});

Reader('reads from the disk what it dropped while its client was stalled', async () => {
  const { reader, seen, commit, next } = aReader();
  for (const text of '123') {
    seen.isStalled = text === '2';
    commit(text);
  }
  reader.refresh();
  assert.equal([await next(), await next(), seen.diskReads], ['1,2,3', '', 1]);
});

Reader.run();
