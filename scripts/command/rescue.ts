/**
 * `distributed-log rescue FOLDER`: a majority of the voters is gone for good, and the log of this stopped node is the best
 * that is left (PROTOCOL R42).
 */
import { leastGap } from '../../actors/protocol/configuration.ts';
import { WebSocketLinks } from '../../transport/webSocketLinks.ts';
import { Reader } from '../node/config/reader.ts';
import { tlsUses } from '../node/config/variables.ts';
import { loopbackSecret } from '../node/config.ts';
import { messageOf } from '../node/messageOf.ts';
import { textIn } from '../node/textFile.ts';
import { openFolder, type StoppedNode } from '../rescue/folder.ts';
import { judge } from '../rescue/judgement.ts';
import { askVoter, wordsOfAnswer } from '../rescue/voters.ts';
import { Arguments } from './arguments.ts';
import { called } from './called.ts';
import type { Command } from './command.ts';
import { Ending, exitCodes } from './ending.ts';
import { ask } from './question.ts';

const name = `${called} rescue`;

export const rescue: Command = {
  summary: 'goes on with the log of one stopped node, when a majority is gone for good',
  help: `${name} FOLDER [--last-id ID] [--next-id ID]

FOLDER is the data folder of a stopped node. Asks the other voters whether they live; only if no majority can come back, and none
has more, it says what will be lost, and asks. Give it CLUSTER_SECRET and PEERS as that node has them.

  --last-id ID          does not ask: ID is the last message that the log has
  --next-id ID          the id of the next message; else the next billion. It must be greater than any that a client has seen`,
  run: async (args) => {
    const given = new Arguments(args, { flags: [], values: ['last-id', 'next-id'], files: [1, 1] });
    const wanted = { lastId: given.integer('last-id'), nextId: given.integer('next-id') };
    const reader = new Reader(process.env, textIn);
    const peers = process.env.PEERS?.trim() ? (reader.peers() ?? []) : []; // Else the log says where they are.
    const secret = reader.clusterSecret() ?? loopbackSecret;
    const tls = reader.word('PEER_TLS', tlsUses, 'preferred');
    const segmentBytes = reader.integer('SEGMENT_MB', 32) * 1024 * 1024;
    for (const { variable, value, accepted } of reader.faults)
      given.faults.push(`${variable}: ${value}; accepted: ${accepted}`);
    if (given.faults.length > 0) {
      process.stderr.write(`${name}:\n  ${given.faults.join('\n  ')}\n${name} --help says more.\n`);
      return exitCodes.misused;
    }
    const [folder = ''] = given.files;
    let node: StoppedNode | undefined;
    try {
      node = await openFolder(folder, segmentBytes);
      const { nodeId } = node.identity;
      const links = new WebSocketLinks({
        self: nodeId,
        peers: new Map(peers.map((peer) => [peer.id, peer])),
        host: '127.0.0.1', // It only calls.
        port: 0,
        secret,
        tls,
      });
      await rescueWith(node, links, wanted).finally(() => links.stop());
      process.stdout.write(
        `Done. Start node ${nodeId}: it leads alone. Then stop the others and start them in empty folders, even those that you emptied before the rescue. Then name all who shall vote:\n` +
          `${called} voters LIST\n`,
      );
      return exitCodes.done;
    } catch (error) {
      if (!(error instanceof Ending)) process.stderr.write(`Nothing was changed. ${folder}: ${messageOf(error)}\n`);
      else process.stderr.write(`${error.message}\n`);
      return error instanceof Ending ? error.code : exitCodes.failed;
    } finally {
      node?.close();
    }
  },
};

interface Wanted {
  readonly lastId: number | undefined;
  readonly nextId: number | undefined;
}

async function rescueWith(node: StoppedNode, links: WebSocketLinks, wanted: Wanted): Promise<void> {
  const { identity, log, lastId, sureId } = node;
  const { newest: configuration } = log.configurations;
  const others = configuration.voters.filter(({ disk }) => disk !== identity.incarnation);
  const asked = await Promise.all(
    others.map(async (voter) => [voter, await askVoter(links, voter, identity)] as const),
  );
  for (const [voter, answer] of asked)
    process.stderr.write(`${wordsOfAnswer(voter.id, links.addressOf(voter.id, voter.address), answer)}\n`);
  const answers = new Map(asked.map(([{ disk }, answer]) => [disk, answer]));
  const nextId = wanted.nextId ?? node.nextId;
  const { mayRescue, words } = judge({ identity, configuration, position: log.last, lastId, sureId, nextId }, answers);
  if (!mayRescue) throw new Ending('failed', `Nothing was changed. ${words}`);
  const least = log.nextId + leastGap;
  if (nextId < least)
    throw new Ending('misused', `Nothing was changed. --next-id: ${nextId}; accepted: integer from ${least} on`);
  process.stderr.write(`${words}\n`);
  const said = wanted.lastId ?? (await typed(lastId));
  if (said !== lastId) throw new Ending('failed', `Nothing was changed: the last message is ${lastId}, not ${said}.`);
  await node.rescue(nextId);
}

async function typed(lastId: number): Promise<number> {
  if (!process.stdin.isTTY)
    throw new Ending('misused', `Nothing was changed. Where nobody can be asked, add --last-id ${lastId}`);
  const answer = await ask(`To do that, type the id of the last message, ${lastId}: `);
  if (!/^\s*\d{1,16}\s*$/.test(answer)) throw new Ending('failed', 'Nothing was changed.');
  return Number(answer);
}
