/**
 * An idempotent producer of the Durable Streams protocol. It uses plain HTTP, because the library has no producers.
 *
 * It sends each write to random nodes until one confirms it. If none does, it starts a new epoch, as it would after a crash.
 * Sometimes it sends an earlier write again, which must be recognised as a repeat or be fenced.
 */
import type { AppendStep, Attempt, Reason, WriteOutcome } from '../history/streamHistory.ts';
import { call, failureOf, type HttpAnswer } from '../support/httpCall.ts';
import { now } from '../support/loadClient.ts';
import type { SeededRandom } from '../support/seededRandom.ts';
import type { SharedClientState } from './clients.ts';

const triesMax = 4;
const timeoutsMs = [300, 1_000, 2_000];
/** A producer waits this much longer than the timeout before it considers the connection dead. */
const graceMs = 1_500;

/** The refusals that a correct producer can get. The checkers decide whether each one was justified. */
const reasons: Readonly<Record<string, Reason>> = { STREAM_NOT_FOUND: 'notFound', PRODUCER_FENCED: 'staleEpoch' };

interface ProducerWrite {
  readonly steps: readonly [Required<Pick<AppendStep, 'kind' | 'stream' | 'texts' | 'producer'>>];
  readonly attempts: Attempt[];
}

export class StreamProducer {
  readonly #id: string;
  readonly #stream: string;
  readonly #crowd: SharedClientState;
  readonly #random: SeededRandom;
  readonly #confirmed: ProducerWrite[] = [];
  #epoch = 0;
  #sequence = 0;

  constructor(id: string, stream: string, crowd: SharedClientState, random: SeededRandom) {
    this.#id = id;
    this.#stream = stream;
    this.#crowd = crowd;
    this.#random = random;
  }

  async produce(): Promise<void> {
    const random = this.#random;
    const producer = { id: this.#id, epoch: this.#epoch, sequence: this.#sequence++ };
    const texts = Array.from({ length: 1 + random.int(3) }, (_, i) => `${Object.values(producer).join('-')}-${i}`);
    const write: ProducerWrite = { steps: [{ kind: 'append', stream: this.#stream, texts, producer }], attempts: [] };
    this.#crowd.recorder.streams.writes.push(write);
    let isConfirmed = false;
    for (let tries = 0; tries < triesMax && !isConfirmed; tries++) isConfirmed = await this.#send(write);
    if (isConfirmed) this.#confirmed.push(write);
    if (!isConfirmed || random.chance(0.05)) [this.#epoch, this.#sequence] = [this.#epoch + 1, 0];
    if (isConfirmed && random.chance(0.15)) await this.#send(random.pick(this.#confirmed.slice(-10)));
  }

  /** Makes one attempt, and returns whether the node confirmed that the write is in the stream. */
  async #send({ steps: [{ stream, texts, producer }], attempts }: ProducerWrite): Promise<boolean> {
    const { targets, recorder } = this.#crowd;
    const { id: node, port } = this.#random.pick(targets);
    const timeoutMs = this.#random.pick(timeoutsMs);
    const beganAt = now();
    const answer = await call(port, `/v1/stream/${stream}?timeout=${timeoutMs}`, {
      body: JSON.stringify(texts),
      headers: {
        'Producer-Id': producer.id,
        'Producer-Epoch': `${producer.epoch}`,
        'Producer-Seq': `${producer.sequence}`,
      },
      // Occasionally disconnect early, so that the next attempt may overtake this one.
      withinMs: this.#random.chance(0.05) ? 1 + this.#random.int(20) : timeoutMs + graceMs,
    }).catch(failureOf);
    if ('code' in answer) {
      const { code, isUnsent } = answer;
      attempts.push({ node, beganAt, endedAt: now(), outcome: { kind: isUnsent ? 'not_done' : 'unknown', code } });
      recorder.call('producer', node, beganAt, isUnsent ? 'unsent' : 'unknown', code);
      return false;
    }
    const outcome = this.#outcomeOf(answer, texts.length);
    attempts.push({ node, beganAt, endedAt: now(), outcome });
    if (answer.status < 300) recorder.call('producer', node, beganAt, 'acknowledged');
    else
      recorder.call(
        'producer',
        node,
        beganAt,
        outcome.kind === 'unknown' ? 'unknown' : 'refused',
        `${answer.json.code}`,
      );
    return answer.status < 300;
  }

  #outcomeOf(answer: HttpAnswer, count: number): WriteOutcome {
    const { status, headers, body } = answer;
    if (status === 200) return { kind: 'done', at: Number.parseInt(`${headers['stream-next-offset']}`, 10) - count };
    const code = status === 204 ? '' : `${answer.json.code}`;
    const reason = status === 204 ? 'alreadyAppended' : reasons[code];
    if (reason) return { kind: 'refused', reason, at: Number(headers['lamport-time']) };
    if (status !== 503 && status !== 507) this.#crowd.recorder.complain(`producer ${this.#id} got ${status}: ${body}`);
    return { kind: answer.json.outcome === 'not_done' ? 'not_done' : 'unknown', code };
  }
}
