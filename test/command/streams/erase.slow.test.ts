/** `streams --erase` exits with 0 only if no dead letter can give the stream's data to a worker or a reader any more. */
import * as assert from 'uvu/assert';
import { json, runWith, type User, userSuite } from '../user.ts';

const Erase = userSuite('erasure of dead letters');

const secret = 'the secret of Ann';
const forGood = { permanent: true, error: 'no' };

interface Leased {
  readonly receipt: string;
  readonly value: unknown;
}

/** The calls that a worker and an operator make to one group. */
class Group {
  readonly #user: User;
  readonly #name: string;

  constructor(user: User, name: string) {
    this.#user = user;
    this.#name = name;
  }

  async create(streams = 'c/*'): Promise<this> {
    await this.#user.node.call('PUT', `/v1/groups/${this.#name}`, { streams });
    return this;
  }
  async post(action: string, body: object = {}): Promise<string> {
    return `${await this.#user.node.call('POST', `/v1/groups/${this.#name}/${action}`, body)}`;
  }
  async claim(): Promise<Leased | undefined> {
    const answer = await this.post('claim?timeout=0', { max: 1 });
    return answer === '' ? undefined : JSON.parse(answer).messages[0];
  }
  /** Acknowledges or fails every message that is ready, and returns their values. */
  async drain(action: 'ack' | 'fail'): Promise<unknown[]> {
    const values: unknown[] = [];
    for (let leased = await this.claim(); leased; leased = await this.claim()) {
      values.push(leased.value);
      await this.post(action, { receipt: leased.receipt, ...(action === 'fail' && forGood) });
    }
    return values;
  }
}

/** Returns a group that has one dead letter for each of these people, in this order. */
async function groupWithLetters(user: User, ...people: readonly ('ann' | 'bob')[]): Promise<Group> {
  const mail = await new Group(user, 'mail').create();
  for (const person of people) {
    await user.call('PUT', `c/${person}`, json, JSON.stringify([person === 'ann' ? secret : person]));
    await mail.drain('fail');
  }
  return mail;
}

/** Deletes Ann's stream as a cleanup does, which leaves her letters open. */
async function cleanUp({ node }: User): Promise<void> {
  await node.call('POST', '/v1/append', { appends: [{ stream: 'c/ann', finish: { keep_seconds: 3_600 } }] });
  assert.match(`${await node.call('POST', '/v1/delete', { prefix: 'c/ann', finished: true })}`, '"streams":1');
}

async function assertUnreadable(user: User): Promise<void> {
  assert.not.match((await user.succeeds('read --stream *')).out, secret);
}

const histories: Readonly<Record<string, (mail: Group, user: User) => Promise<unknown>>> = {
  'is open': async () => {},
  'waits for its replay': (mail) => mail.post('replay', { stream: 'c/ann' }),
  'waits for its replay, and whose stream is deleted': async (mail, user) => {
    await cleanUp(user);
    await mail.post('replay', { stream: 'c/ann' });
  },
  'waits for its replay in a paused group': async (mail, user) => {
    await cleanUp(user);
    await mail.post('pause');
    await mail.post('replay', { stream: 'c/ann' });
  },
  'is all that is left of a truncated stream': (_, user) =>
    user.succeeds('streams --truncate c/ann --before now --yes'),
  'was discarded': (mail) => mail.post('discard', { stream: 'c/ann' }),
  'was replayed and handled': async (mail) => {
    await mail.post('replay', { stream: 'c/ann' });
    assert.equal(await mail.drain('ack'), [secret]);
  },
};
for (const [words, history] of Object.entries(histories))
  Erase(`removes a letter that ${words}, and leaves a later one`, async (user) => {
    const mail = await groupWithLetters(user, 'ann', 'bob');
    await history(mail, user);
    await user.succeeds('streams --erase c/ann --yes');
    await mail.post('resume');
    assert.equal(await mail.drain('ack'), []);
    await assertUnreadable(user);

    // A new group of the same name takes all stored letters for open ones.
    await user.succeeds('group mail --delete --yes');
    await mail.create('c/*');
    await mail.drain('ack');
    await mail.post('replay');
    assert.equal(await mail.drain('ack'), ['bob']);
  });

for (const failure of [{ retry_after_ms: 0 }, forGood])
  Erase(`does not let a leased letter come back after the failure ${JSON.stringify(failure)}`, async (user) => {
    const mail = await groupWithLetters(user, 'ann');
    await cleanUp(user);
    await mail.post('replay');
    const leased = await mail.claim();
    assert.match((await user.succeeds('streams --erase c/ann --yes')).out, 'Discarded 1 dead letter.');
    await mail.post('fail', { receipt: leased?.receipt, ...failure });
    assert.equal(await mail.drain('ack'), []);
    await assertUnreadable(user);
  });

Erase('removes letters of letters, whether they are open or wait for their replay', async (user) => {
  await groupWithLetters(user, 'ann');
  const audit = await new Group(user, 'audit').create('dead/mail');
  const review = await new Group(user, 'review').create('dead/audit');
  const idle = await new Group(user, 'idle').create('dead/mail');
  await audit.drain('fail');
  await review.drain('fail');
  await audit.post('replay');
  assert.match((await user.succeeds('streams --erase c/ann --yes')).out, 'Discarded 3 dead letters.');
  await assertUnreadable(user);
  for (const group of [audit, review, idle]) {
    await group.post('replay');
    assert.not.match(JSON.stringify(await group.drain('ack')), secret);
  }
});

Erase('removes a letter of a letter that is the last write in the log', async (user) => {
  const mail = await groupWithLetters(user, 'ann');
  const audit = await new Group(user, 'audit').create('dead/mail');
  await cleanUp(user);
  await mail.post('discard');
  await audit.drain('fail');
  await user.succeeds('streams --erase c/ann --yes');
  await assertUnreadable(user);
});

Erase('finds a letter that dies again while the command runs', async (user) => {
  const mail = await groupWithLetters(user, 'ann');
  await cleanUp(user);
  await mail.post('replay');
  const failAgain = async (path: string): Promise<void> => {
    if (path.includes('replaying=true')) await mail.drain('fail');
  };
  assert.is((await runWith(user, failAgain, ['streams', '--yes', '--erase', 'c/ann'])).code, 0);
  await assertUnreadable(user);
});

for (const isReplaying of [false, true])
  Erase(`fails, and keeps an older letter that ${isReplaying ? 'waits for its replay' : 'is open'}`, async (user) => {
    const mail = await groupWithLetters(user, 'bob', 'ann');
    if (isReplaying) await mail.post('replay', { stream: 'c/bob' });
    await user.fails('streams --erase c/ann --yes', /dead\/mail still has dead letters of c\/ann, behind .* of c\/bob/);
    await mail.post('replay');
    assert.equal(await mail.drain('ack'), ['bob']);
    await user.succeeds('streams --erase c/ann --yes');
    await assertUnreadable(user);
  });

Erase('says so if a letter that it cannot remove still waits for its replay', async (user) => {
  const mail = await groupWithLetters(user, 'bob', 'ann');
  await cleanUp(user);
  await mail.post('replay', { stream: 'c/ann' });
  await user.fails('streams --erase c/ann --yes', /a worker can still get 1 dead letter .* group mail --pause/);
  await mail.post('discard');
  await user.succeeds('streams --erase c/ann --yes');
  assert.equal(await mail.drain('ack'), []);
});

Erase('fails while a fork shares the letters', async (user) => {
  await groupWithLetters(user, 'ann');
  await user.succeeds('streams --change dead/mail --keep no');
  await user.call('PUT', 'copy', { 'Stream-Forked-From': '/v1/stream/dead/mail' });
  await user.fails('streams --erase c/ann --yes', /dead\/mail still has dead letters of c\/ann, because it has forks/);
});

Erase("removes a job's progress too, but not another stream that only has such a name", async (user) => {
  const appends = [
    ...['jobs/q/1', 'jobs/q/2', 'jobs/q/progress/2'].map((stream) => ({ stream, values: [secret] })),
    { stream: 'jobs/q/progress/1', values: [secret], finish: { keep_seconds: 3_600 } },
  ];
  await user.node.call('POST', '/v1/append', { appends });
  assert.match((await user.succeeds('streams --erase jobs/q/1 --yes')).out, 'Deleted jobs/q/1 and jobs/q/progress/1.');
  assert.match((await user.succeeds('streams --erase jobs/q/2 --yes')).out, 'Deleted jobs/q/2.');
});

Erase('removes the copy and the dead letter of a job in a sequence, but no job that waits before it', async (user) => {
  const queue = new Group(user, 'q');
  for (const [id, value] of Object.entries({ dead: secret, earlier: 'stays', waiting: secret, later: 'stays too' }))
    await user.succeeds(['jobs', 'q', '--id', id, '--sequence', 's', '--add', JSON.stringify(value)]);
  await queue.post('fail', { receipt: (await queue.claim())?.receipt, ...forGood });
  await user.succeeds('streams --erase jobs/q/dead --yes');
  await user.fails('streams --erase jobs/q/waiting --yes', /jobs\/q\/sequences\/s still has a copy/);
  await queue.post('ack', { receipt: (await queue.claim())?.receipt });
  await user.succeeds('streams --erase jobs/q/waiting --yes');
  assert.not.match((await user.succeeds('read --stream *')).out, secret);
  assert.match(JSON.stringify(await queue.drain('ack')), 'stays too');
});

Erase.run();
