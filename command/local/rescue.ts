/**
 * `distributed-log rescue FOLDER`: disaster recovery. When a majority of the voters is permanently lost, it makes the best
 * surviving node the only voter (R42).
 */

import { minIdGap } from '../../protocol/membership/configuration.ts';
import { Reader } from '../../server/config/reader.ts';
import { tlsUses } from '../../server/config/variables.ts';
import { loopbackSecret } from '../../server/config.ts';
import { writeVisibly } from '../../server/logging/visible.ts';
import { messageOf } from '../../server/messageOf.ts';
import { readTextFile } from '../../server/textFile.ts';
import { WebSocketLinks } from '../../transport/webSocketLinks.ts';
import { openFolder, type StoppedNode } from '../rescue/folder.ts';
import { judge } from '../rescue/judgement.ts';
import { wordsOfLosses } from '../rescue/losses.ts';
import { askVoter, wordsOfAnswer } from '../rescue/voters.ts';
import { Arguments, reportFaults } from '../shared/arguments.ts';
import { called } from '../shared/called.ts';
import type { Command, Io } from '../shared/command.ts';
import { ExitError, exitCodes } from '../shared/exitError.ts';
import { ask } from '../shared/question.ts';

const name = `${called} rescue`;

export const rescue: Command = {
  summary: 'recover from one stopped node after a majority is permanently lost',
  help: `${name} FOLDER [--last-id ID] [--next-id ID]

FOLDER is the data folder of a stopped node. The command first contacts the other voters, and refuses if a majority is still
available or another node has a newer log. Otherwise it says what will be lost and asks for confirmation. Run it with the same
CLUSTER_SECRET and PEERS as the node.

  --last-id ID          confirm without a prompt; ID must be the id of the last message in the log
  --next-id ID          the id of the next message, above any id that a client has seen (default: the next billion)`,
  run: async (args, io) => {
    const given = new Arguments(args, { flags: [], values: ['last-id', 'next-id'], files: [1, 1] });
    const wanted = { lastId: given.integer('last-id'), nextId: given.integer('next-id') };
    const reader = new Reader(io.env, readTextFile);
    const peers = io.env.PEERS?.trim() ? (reader.peers() ?? []) : []; // Default: the addresses in the log.
    const secret = reader.clusterSecret() ?? loopbackSecret;
    const tls = reader.word('PEER_TLS', tlsUses, 'preferred');
    const segmentBytes = reader.integer('SEGMENT_MB', 32) * 1024 * 1024;
    for (const { variable, value, accepted } of reader.faults)
      given.faults.push(`${variable}: ${value}; accepted: ${accepted}`);
    if (given.faults.length > 0) return reportFaults(name, given.faults, io.stderr);
    const [folder = ''] = given.files;
    let node: StoppedNode | undefined;
    try {
      node = await openFolder(folder, segmentBytes);
      const { nodeId } = node.identity;
      const links = new WebSocketLinks({
        self: nodeId,
        peers: new Map(peers.map((peer) => [peer.id, peer])),
        host: '127.0.0.1', // Unused: these links only dial.
        port: 0,
        secret,
        tls,
      });
      await rescueWith(node, links, wanted, io).finally(() => links.stop());
      io.stdout.write(
        `Done. Start node ${nodeId}, which is now the only voter. Then stop the others and start them with empty folders, even those that you emptied before the rescue. Finally, set the full list of voters:\n` +
          `${called} voters LIST\n`,
      );
      return exitCodes.done;
    } catch (error) {
      if (!(error instanceof ExitError))
        writeVisibly(io.stderr, `Nothing was changed. ${folder}: ${messageOf(error)}\n`);
      else writeVisibly(io.stderr, `${error.message}\n`);
      return error instanceof ExitError ? error.code : exitCodes.failed;
    } finally {
      await node?.close();
    }
  },
};

interface Wanted {
  readonly lastId: number | undefined;
  readonly nextId: number | undefined;
}

async function rescueWith(node: StoppedNode, links: WebSocketLinks, wanted: Wanted, io: Io): Promise<void> {
  const { identity, configuration, lastId } = node;
  const others = configuration.voters.filter(({ disk }) => disk !== identity.incarnation);
  const asked = await Promise.all(
    others.map(async (voter) => [voter, await askVoter(links, voter, identity)] as const),
  );
  for (const [voter, answer] of asked)
    writeVisibly(io.stderr, `${wordsOfAnswer(voter.id, links.addressOf(voter.id, voter.address), answer)}\n`);
  const answers = new Map(asked.map(([{ disk }, answer]) => [disk, answer]));
  const nextId = wanted.nextId ?? node.nextId;
  const { mayRescue, words } = judge({ ...node, nextId }, answers);
  if (!mayRescue) throw new ExitError('failed', `Nothing was changed. ${words}`);
  const least = node.unusedId + minIdGap;
  if (nextId < least)
    throw new ExitError('usage', `Nothing was changed. --next-id: ${nextId}; accepted: integer ${least} or greater`);
  writeVisibly(io.stderr, `${words}\n`);
  if (node.losses) writeVisibly(io.stderr, wordsOfLosses(node.losses, node.position.index));
  const said = wanted.lastId ?? (await typed(lastId, io));
  if (said !== lastId)
    throw new ExitError('failed', `Nothing was changed: the last message is ${lastId}, not ${said}.`);
  await node.rescue(nextId);
}

async function typed(lastId: number, io: Io): Promise<number> {
  if (!io.stdin.isTTY)
    throw new ExitError('usage', `Nothing was changed. To confirm without a terminal, add --last-id ${lastId}`);
  const answer = await ask(`To confirm, type the id of the last message, ${lastId}: `, io);
  if (!/^\s*\d{1,16}\s*$/.test(answer)) throw new ExitError('failed', 'Nothing was changed.');
  return Number(answer);
}
