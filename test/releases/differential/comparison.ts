/**
 * Sends cases to a released node and to the current one, and collects the differences.
 *
 * Invariant: both nodes are in the same state when a case begins. Their listings are compared after each write that succeeds, unless
 * its case shares the scene, and before a scene is left. After a difference the scene is built again, so that it causes no others.
 */
import { lastRelease } from '../../../tools/harness/releases.ts';
import { pause, until } from '../../support/waiting.ts';
import { detailsIn, type Numbering, textOf } from './answers.ts';
import { type Answer, ComparedNode, type TokenFor } from './node.ts';
import { type Case, get, post, type Request, requestText, send } from './request.ts';
import { type Scene, type SceneName, type Step, scenes, targetsIn } from './scenes.ts';

export interface Difference extends Case {
  /** The released node's response, or its listings if only those differ. */
  readonly was: string;
  readonly is: string;
}

/** The leader does some work after it has answered, such as writing a dead letter. Listings that differ get this many more tries. */
const settlingTries = 40;

class Side {
  readonly node: ComparedNode;
  #numbering: Numbering = new Map();

  constructor(node: ComparedNode) {
    this.node = node;
  }

  textOf({ url }: Request, answer: Answer): string {
    return textOf(url, answer, new Map(this.#numbering));
  }

  async listings({ listings }: Scene): Promise<string> {
    const numbering = new Map(this.#numbering);
    const texts: string[] = [];
    const urls = [...listings];
    for (const url of urls) {
      const answer = await this.node.send(get(url));
      urls.push(...targetsIn(answer.body));
      texts.push(textOf(url, { ...answer, headers: {} }, numbering));
    }
    return texts.join('\n');
  }

  async build(scene: Scene): Promise<void> {
    await this.#clear();
    this.#numbering = new Map();
    for (const step of scene.steps) await this.#take(step);
  }

  async #clear(): Promise<void> {
    const namesIn = async (url: string, field: string): Promise<string[]> => {
      const { body } = await this.#must(get(url));
      return body.split('\n').flatMap((line) => (line ? JSON.parse(line)[field] : []));
    };
    for (const group of await namesIn('/v1/groups', 'group')) await this.#must(send('DELETE', `/v1/groups/${group}`));
    const initials = new Set((await namesIn('/v1/streams', 'stream')).map(([initial]) => initial));
    for (const prefix of initials) await this.#must(post('/v1/delete', { prefix }));
  }

  async #take(step: Step): Promise<void> {
    const { take = /^/ } = step;
    const match = await until(
      `the answer to ${requestText(step)} to match ${take}`,
      async () => {
        const { body } = await this.#must(step);
        const found = take.exec(body) ?? undefined;
        if (!found && step.method !== 'GET') throw new Error(`${requestText(step)} answered ${body}`);
        return found;
      },
      undefined,
      1,
    );
    textOf(step.url, { status: 200, headers: {}, body: match.input }, this.#numbering);
    for (const [name, value] of Object.entries(match.groups ?? {})) this.node.values.set(name, value);
  }

  async #must(request: Request): Promise<Answer> {
    const answer = await this.node.send(request);
    if (answer.status >= 200 && answer.status < 300) return answer;
    throw new Error(`A scene cannot be built: ${requestText(request)} answered ${answer.status} ${answer.body}`);
  }
}

type Sides = readonly [released: Side, today: Side];

async function startSides(tokenFor: TokenFor): Promise<Sides> {
  const starts = [ComparedNode.start(lastRelease, tokenFor), ComparedNode.start(undefined, tokenFor)] as const;
  try {
    const [released, today] = await Promise.all(starts);
    return [new Side(released), new Side(today)];
  } catch (error) {
    // The node that did start would keep this process alive.
    await Promise.allSettled(starts.map(async (start) => (await start).stop()));
    throw error;
  }
}

const mayHaveWritten = ({ method, frames, after }: Request, { status }: Answer): boolean => {
  const isRead = ['GET', 'HEAD', 'OPTIONS'].includes(method) && !frames?.length;
  return after !== undefined || (!isRead && (status < 400 || status >= 500));
};

export class Comparison {
  readonly differences: Difference[] = [];
  /** The cases in which the same error has another `detail`. */
  readonly rewordings: Difference[] = [];
  caseCount = 0;
  readonly #tokenFor: TokenFor;
  #sides: Sides;
  /** The scene that both nodes are in, unless it must be built again. */
  #current: SceneName | undefined;
  /** A write that leaves these listings has not changed its scene. */
  readonly #freshListings = new Map<SceneName, string>();
  /** The last case since the listings were compared. */
  #unchecked: Case | undefined;

  private constructor(tokenFor: TokenFor, sides: Sides) {
    this.#tokenFor = tokenFor;
    this.#sides = sides;
  }

  static async start(tokenFor: TokenFor): Promise<Comparison> {
    return new Comparison(tokenFor, await startSides(tokenFor));
  }

  async stop(): Promise<void> {
    await this.#both(({ node }) => node.stop());
  }

  /** Sends a request to both nodes without comparing the responses. */
  ask(request: Request): Promise<readonly [released: Answer, today: Answer]> {
    return this.#both(({ node }) => node.send(request));
  }

  async run(cases: readonly Case[]): Promise<void> {
    for (const ofScene of new Set(cases.map(({ scene }) => scene))) {
      for (const one of cases.filter(({ scene }) => scene === ofScene)) await this.#compare(one);
      const last = this.#unchecked;
      if (last) await this.#compareListings({ ...last, label: `all cases up to ${last.label}` });
    }
  }

  #both<T>(act: (side: Side) => Promise<T>): Promise<readonly [T, T]> {
    return Promise.all([act(this.#sides[0]), act(this.#sides[1])]);
  }

  async #build(name: SceneName): Promise<void> {
    await this.#both((side) => side.build(scenes[name]));
    if (!this.#freshListings.has(name)) this.#freshListings.set(name, await this.#sides[0].listings(scenes[name]));
    this.#current = name;
  }

  async #compare(one: Case): Promise<void> {
    const { request, scene } = one;
    if (this.#current !== scene) await this.#build(scene);
    this.caseCount++;
    for (const { node } of this.#sides) node.values.set('key', `key-${this.caseCount}`);
    const [before, after] = await this.ask(request);
    const was = this.#sides[0].textOf(request, before);
    const is = this.#sides[1].textOf(request, after);
    if (was !== is) {
      this.differences.push({ ...one, was, is });
      if (mayHaveWritten(request, before) || mayHaveWritten(request, after)) await this.#abandon(scenes[scene]);
      return;
    }
    if (detailsIn(before) !== detailsIn(after))
      this.rewordings.push({ ...one, was: detailsIn(before), is: detailsIn(after) });
    this.#unchecked = one;
    if (mayHaveWritten(request, before)) await this.#compareListings(one);
  }

  async #compareListings(one: Case): Promise<void> {
    const scene: Scene = scenes[one.scene];
    this.#unchecked = undefined;
    for (let tries = 0; ; tries++) {
      const [was, is] = await this.#both((side) => side.listings(scene));
      if (was === is) {
        if (was !== this.#freshListings.get(one.scene)) this.#current = undefined;
        return;
      }
      if (tries === settlingTries) {
        this.differences.push({ ...one, was: `listings\n${was}`, is: `listings\n${is}` });
        return this.#abandon(scene);
      }
      await pause(tries);
    }
  }

  async #abandon(scene: Scene): Promise<void> {
    this.#current = undefined;
    this.#unchecked = undefined;
    if (!scene.isPermanent) return;
    const [was, is] = await this.#both((side) => side.listings(scene));
    if (was === is) return;
    await this.stop();
    this.#sides = await startSides(this.#tokenFor);
  }
}
