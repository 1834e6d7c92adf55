/**
 * Connects to the voters on behalf of a stopped node, to find out whether they are running and how long their logs are.
 *
 * A voter that does not answer counts as lost. One that answers but cannot be queried does not, and it blocks the rescue.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection } from '../../actors/ports.ts';
import type { Position } from '../../protocol/epoch.ts';
import { decodeFrame, encodeFrame } from '../../protocol/formats/frameCodec.ts';
import { type Hello, maxFrameBytes, protocolVersion } from '../../protocol/formats/frames.ts';
import type { Identity } from '../../protocol/formats/identityRecord.ts';
import { newestFormat } from '../../protocol/formats/logFormats.ts';
import type { Voter } from '../../protocol/membership/configuration.ts';
import { release } from '../../server/release.ts';
import type { WebSocketLinks } from '../../transport/webSocketLinks.ts';

export type Answer =
  | { readonly kind: 'there'; readonly position: Position }
  /** Nothing answers, or the node with this id now has another disk. */
  | { readonly kind: 'lost'; readonly why: string }
  | { readonly kind: 'unclear'; readonly why: string };

/** A wrong address looks like a lost node, so the person has to see where each voter was asked. */
export function wordsOfAnswer(id: number, address: string, answer: Answer): string {
  const where = `Asked node ${id} at ${address || 'no known address'}`;
  if (answer.kind === 'there') return `${where}: it runs with its data folder.`;
  return `${where}: ${answer.why}.${answer.kind === 'lost' ? ' It counts as lost.' : ''}`;
}

/** The result of one attempt. */
type Reply =
  Answer | { readonly kind: 'silent'; readonly why: string } | { readonly kind: 'hung up'; readonly why: string };

const answerMs = 5_000;
/** Together, the attempts outlast a voter's own dial, which may hang for two seconds. */
const maxAttempts = 20;
const defaultRetryMs = 200;

/** The handshake that the stopped node would send. */
const helloOf = ({ clusterId, nodeId: from, incarnation, boot, membership }: Identity): Hello => ({
  kind: 'hello',
  version: protocolVersion,
  clusterId,
  from,
  incarnation,
  boot,
  connection: 1,
  membership,
  priority: 0,
  maxFrameBytes,
  memoryLost: false,
  about: { release, address: '', format: newestFormat },
});

/** A voter hangs up while it is dialling the stopped node itself (actors/peers/link.ts), so it is asked again. */
export async function askVoter(
  links: WebSocketLinks,
  voter: Voter,
  identity: Identity,
  retryMs = defaultRetryMs,
): Promise<Answer> {
  let unclear: Answer | undefined;
  for (let attempt = 1; ; attempt++) {
    const reply = await askOnce(links, voter, identity);
    // A voter that was running a moment ago does not count as lost.
    if (reply.kind === 'silent') return unclear ?? { kind: 'lost', why: reply.why };
    if (reply.kind !== 'hung up') return reply;
    unclear = { kind: 'unclear', why: reply.why };
    if (attempt === maxAttempts) return unclear;
    await sleep(retryMs);
  }
}

function askOnce(links: WebSocketLinks, { id, disk, address }: Voter, identity: Identity): Promise<Reply> {
  return new Promise((resolve) => {
    let connection: Connection | undefined;
    const settle = (reply: Reply): void => {
      clearTimeout(deadline);
      resolve(reply);
      connection?.close('it has answered');
    };
    const unclear = (why: string): void => settle({ kind: 'unclear', why });
    const deadline = setTimeout(
      () => unclear(`it answers, but did not report its log position within ${answerMs} ms`),
      answerMs,
    );
    links.dial(
      id,
      {
        opened: (opened) => {
          connection = opened;
          opened.send(encodeFrame(helloOf(identity), 0));
        },
        frame: (bytes) => {
          const received = decodeFrame(bytes);
          if (received === 'malformed') return unclear('it sent a frame that this release cannot read');
          const { frame } = received;
          if (frame.kind === 'hello' && frame.incarnation !== disk)
            settle({ kind: 'lost', why: 'it runs with another data folder' });
          if (frame.kind === 'ping') settle({ kind: 'there', position: frame.position });
        },
        closed: ({ byThisSide, reason }) => {
          const isSilent =
            !connection && !reason.startsWith('refused: ') && (!byThisSide || reason.startsWith('no answer'));
          if (isSilent) settle({ kind: 'silent', why: reason });
          else if (connection && !byThisSide) settle({ kind: 'hung up', why: reason });
          else unclear(reason);
        },
      },
      address,
    );
  });
}
