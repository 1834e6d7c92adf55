/** The contract of the ObjectStore port (ports.ts), tested against a folder, a real S3 server, and two imitations. */
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite, type Test } from 'uvu';
import * as assert from 'uvu/assert';
import { folderLocation } from '../../storage/archive/location.ts';
import { VirtualClock } from '../../testing/virtualClock.ts';
import { type Seaweed, startSeaweed } from '../../tools/harness/seaweed.ts';
import { fakeCloudStorage } from '../support/fakeCloudStorage.ts';
import { needs } from '../support/needs.ts';
import { SeededRandom } from '../support/seededRandom.ts';
import { heavy } from '../support/seeds.ts';
import { SimulatedBucket } from '../support/simulatedBucket.ts';
import {
  type Calls,
  closeAll,
  failureOf,
  failureOfAll,
  got,
  kindOf,
  localStore,
  promised,
  standIn,
} from '../support/standIn.ts';

interface Subject {
  /** Opens the part of the store that has this name. */
  open(part: string): Calls;
  end?(): unknown;
}

/** Follows a listing to its end. */
async function pagesOf(store: Calls, prefix: string, after = ''): Promise<(readonly string[])[]> {
  const { names, isLast } = got(await store.list(prefix, after));
  assert.ok(isLast || names.length > 0, 'only the last page may be empty');
  return [names, ...(isLast ? [] : await pagesOf(store, prefix, names.at(-1)))];
}
const namesIn = async (store: Calls, prefix = '', after = ''): Promise<string[]> =>
  (await pagesOf(store, prefix, after)).flat();
const textIn = async (store: Calls, name: string, offset?: number, length?: number): Promise<string> =>
  got(await store.get(name, offset, length)).toString();

const contract: Readonly<Record<string, (store: Calls) => Promise<void>>> = {
  'an object is its parts, joined': async (store) => {
    got(await store.create('t/chunks/1', ['ab', '', new Uint8Array([0, 99, 100, 0]).subarray(1, 3), 'e']));
    assert.is(await textIn(store, 't/chunks/1'), 'abcde');
    got(await store.create('t/empty', []));
    assert.is(await textIn(store, 't/empty'), '');
  },
  'a range is short or empty only at the end': async (store) => {
    got(await store.create('digits', ['0123456789']));
    for (const offset of [0, 3, 9, 10, 11, 2 ** 33])
      for (const length of [1, 7, 10, 2 ** 20])
        assert.is(await textIn(store, 'digits', offset, length), '0123456789'.slice(offset, offset + length));
  },
  'a name that is taken keeps its object': async (store) => {
    got(await store.create('t/a', ['first']));
    for (const again of ['first', 'second', Buffer.alloc(3 * 2 ** 20)])
      assert.is(kindOf(await store.create('t/a', [again])), 'exists');
    assert.is(await textIn(store, 't/a'), 'first');
  },
  'of several writers of one name, exactly one succeeds': async (store) => {
    const texts = [...'abcdefgh'].map((letter) => letter.repeat(50_000));
    const kinds = (await Promise.all(texts.map((text) => store.create('t/raced', [text])))).map(kindOf);
    assert.equal(kinds.toSorted(), [...Array(7).fill('exists'), 'ok']);
    assert.ok((await textIn(store, 't/raced', 0, 100_000)) === texts[kinds.indexOf('ok')]);
  },
  'a removed object is missing, and its name is free again': async (store) => {
    assert.is(kindOf(await store.get('t/a')), 'missing');
    got(await store.remove('t/a'));
    for (const name of ['t/a', 't/ab']) got(await store.create(name));
    got(await store.remove('t/a'));
    assert.is(kindOf(await store.get('t/a')), 'missing');
    assert.equal(await namesIn(store), ['t/ab']);
    got(await store.create('t/a', ['again']));
    assert.is(await textIn(store, 't/a'), 'again');
  },
  'a listing has the names with a prefix and after a name, in order': async (store) => {
    assert.equal(await pagesOf(store, ''), [[]]);
    const deltas = Array.from({ length: 15 }, (_, at) => `t1/deltas/${110 + 2 * at}`);
    const names = ['t1/chunks/1', 't1/chunks/2', ...deltas, 't1/probe', 't2/chunks/1', 't2/probe'];
    for (const name of names.toReversed()) got(await store.create(name));
    for (const prefix of ['', 't', 't1/', 't1/deltas/', 't1/deltas/12', 't1/probe', 't2/', 'none/'])
      for (const after of ['', 'a', 't1/chunks/2', 't1/deltas/120', 't1/deltas/121', 't1/deltas/138', 't1/~', 'u']) {
        const expected = names.filter((name) => name.startsWith(prefix) && name > after);
        assert.equal(await namesIn(store, prefix, after), expected, `prefix "${prefix}", after "${after}"`);
      }
  },
  'names may have characters that URLs and XML escape': async (store) => {
    const names = ['t/a b', 't/a%2Fb', 't/a&amp;b', "t/a'(b)!", 't/a+b=#'];
    for (const name of names) got(await store.create(name, [name]));
    for (const [at, name] of names.entries()) {
      assert.is(await textIn(store, name), name);
      assert.equal(await namesIn(store, 't/', name), names.slice(at + 1));
    }
  },
  'a full chunk of small and large parts comes back unchanged': async (store) => {
    const bytes = randomBytes(32 * 2 ** 20);
    const small = Array.from({ length: 3000 }, (_, at) => bytes.subarray(100 * at, 100 * (at + 1)));
    got(await store.create('t/chunk', [...small, bytes.subarray(300_000)]));
    assert.ok(got(await store.get('t/chunk', 0, bytes.length + 1)).equals(bytes));
    assert.ok(
      got(await store.get('t/chunk', 7_999_999, 2 ** 20)).equals(bytes.subarray(7_999_999, 7_999_999 + 2 ** 20)),
    );
  },
};

/** `addMore` adds tests that only this store has. */
function runContract(name: string, start: () => Promise<Subject>, addMore = (_: Test): void => {}): void {
  const Contract = suite(`object store contract: ${name}`);
  let subject: Subject;
  Contract.before(async () => {
    subject = await start();
  });
  Contract.after(async () => {
    closeAll();
    await subject.end?.();
  });
  // Each part's name is a prefix of the one before, so a store that confuses prefixes sees the objects of another test.
  for (const [at, [title, test]] of Object.entries(contract).entries())
    Contract(title, () => test(subject.open('p'.repeat(20 - at))));
  addMore(Contract);
  Contract.run();
}

runContract('a folder', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'archive-'));
  return {
    open: (part) => {
      mkdirSync(join(folder, part));
      return promised(localStore(folderLocation(join(folder, part)).url));
    },
    end: () => rmSync(folder, { recursive: true }),
  };
});

runContract('the simulated bucket', async () => ({
  open: () => {
    const clock = new VirtualClock();
    const bucket = new SimulatedBucket(clock, new SeededRandom(1));
    return promised(bucket.seenBy({ alive: true, deliver: (act) => act() }), () => clock.advance(1000));
  },
}));

runContract('a stand-in for Cloud Storage', async () => {
  const { host } = await standIn(fakeCloudStorage('archive', 'secret-token'));
  const env = { STORAGE_EMULATOR_HOST: host, GOOGLE_OAUTH_ACCESS_TOKEN: 'secret-token' };
  return { open: (part) => promised(localStore(`gs://archive/year=1+1/${part}`, env)) };
});

if (needs('weed')) {
  let s3: Seaweed;
  const open = (part: string, env = {}): Calls => promised(localStore(`${s3.url}/${part}`, { ...s3.env, ...env }));
  const start = async (): Promise<Subject> => {
    s3 = await startSeaweed();
    return { open: (part) => open(`year=1+1/${part}`), end: () => s3.stop() };
  };
  runContract('SeaweedFS', start, (S3) => {
    heavy(S3)('a listing of more than 1,000 names has several pages', async () => {
      const store = open('many');
      const names = Array.from({ length: 1008 }, (_, at) => `t/${1000 + at}`);
      for (let at = 0; at < names.length; at += 24)
        (await Promise.all(names.slice(at, at + 24).map((name) => store.create(name, [])))).forEach(got);
      assert.equal(await pagesOf(store, 't/'), [names.slice(0, 1000), names.slice(1000)]);
    });

    S3('wrong keys are reported as such', async () => {
      for (const name of ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY']) {
        const store = open('keys', { [name]: 'wrong-secret' });
        const message = await failureOfAll(store);
        assert.match(message, 's3://archive/keys: the credentials are wrong: check AWS_ACCESS_KEY_ID and AWS_SECRET_');
        assert.is(failureOf(await store.create('large', [Buffer.alloc(8 * 2 ** 20)])), message);
      }
    });

    // Unlike S3, SeaweedFS creates a missing bucket when an administrator writes to it.
    S3('a missing bucket is not a missing object', async () => {
      const store = promised(localStore('s3://misspelled', s3.env));
      for (const outcome of [await store.get('a'), await store.list(), await store.remove('a')])
        assert.match(failureOf(outcome), 's3://misspelled: the bucket does not exist: create it');
    });
  });
}
