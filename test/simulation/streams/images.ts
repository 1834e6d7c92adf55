/**
 * Spoils the images of the stream table on the nodes' disks, so that nodes start from damaged, stale and foreign ones too (R79).
 * An image is only a cache, so none of this counts as damage to a disk. I26 finds a node that has trusted a wrong one.
 */
import { isImageName } from '../../../actors/store/image/imageFile.ts';
import type { SeededRandom } from '../../support/seededRandom.ts';
import type { SimulatedCluster } from '../../support/simulatedCluster.ts';

interface ImageCopy {
  readonly node: number;
  readonly name: string;
  readonly content: Buffer;
}

export class ImageSpoiler {
  readonly #cluster: SimulatedCluster;
  readonly #random: SeededRandom;
  readonly #copies: ImageCopy[] = [];

  constructor(cluster: SimulatedCluster, random: SeededRandom) {
    this.#cluster = cluster;
    this.#random = random;
  }

  /** Takes a copy of some node's image, and then may flip a bit in the image, or put an earlier copy in its place. */
  step(): void {
    const random = this.#random;
    const node = random.pick(this.#cluster.nodes);
    const disk = this.#cluster.disk(node);
    const name = disk.names.find(isImageName);
    if (!name) return;
    const content = disk.content(name);
    this.#copies.push({ node, name, content });
    if (random.chance(0.15)) {
      const flipped = Buffer.from(content);
      const at = random.int(flipped.length);
      flipped[at] = (flipped[at] as number) ^ (1 << random.int(8));
      disk.replaceCache(name, name, flipped);
    } else if (random.chance(0.3)) {
      const copy = random.pick(this.#copies.filter((each) => each.node === node || random.chance(0.1)));
      disk.replaceCache(name, copy.name, copy.content);
    }
  }
}
