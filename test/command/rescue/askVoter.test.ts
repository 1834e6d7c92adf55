/** How `rescue` asks a voter, over real connections. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type Answer, askVoter } from '../../../command/rescue/voters.ts';
import type { Identity } from '../../../protocol/formats/identityRecord.ts';
import { WebSocketLinks } from '../../../transport/webSocketLinks.ts';
import { e } from '../../support/actorWorld.ts';

const Asking = suite('asking a voter before a rescue');

const stopped: Identity = {
  clusterId: null,
  nodeId: 1,
  incarnation: 'fedcba9876543210',
  roster: null,
  membership: [1, 2],
  promised: e(1, 2),
  promisedTo: null,
  boot: 1,
  damaged: false,
};
const asked = { id: 2, disk: '0123456789abcdef', address: '', isNow: true, isBefore: false };
const local = { host: '127.0.0.1', port: 0, secret: 'a-secret-of-this-test-run' };

type Reaction = 'hangs up' | 'stops' | 'answers';

/** Asks a voter that reacts to each connection in turn, and repeats its last reaction. */
async function answerOf(...reactions: readonly Reaction[]): Promise<Answer> {
  const voter = new WebSocketLinks({ ...local, self: 2, peers: new Map([[1, local]]) });
  const links = new WebSocketLinks({ ...local, self: 1, peers: new Map([[2, await voter.start()]]) });
  let calls = 0;
  voter.listen((connection) => {
    const reaction = reactions[calls++] ?? reactions.at(-1);
    if (reaction === 'hangs up') connection.close('it is dialling');
    if (reaction === 'stops') void voter.stop();
    // The echo of the handshake names another disk than the voter's.
    return { frame: (bytes) => connection.send(bytes), closed: () => {} };
  });
  try {
    return await askVoter(links, asked, stopped, 1);
  } finally {
    await Promise.all([links.stop(), voter.stop()]);
  }
}

Asking('tries again if it hangs up', async () => {
  assert.equal(await answerOf('hangs up', 'hangs up', 'answers'), {
    kind: 'lost',
    why: 'it runs with another data folder',
  });
});

Asking('does not take it for lost if it always hangs up', async () => {
  assert.equal(await answerOf('hangs up'), { kind: 'unclear', why: 'it is dialling' });
});

Asking('does not take it for lost if it falls silent after hanging up', async () => {
  assert.is((await answerOf('hangs up', 'stops')).kind, 'unclear');
});

Asking.run();
