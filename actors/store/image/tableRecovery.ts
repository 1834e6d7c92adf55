/**
 * Rebuilds the committed stream table while a starting node reads its log: from an image (R79), or else from a checkpoint (R49).
 *
 *   load an image --> read the log from its batch on --the log confirms it--> the table
 *         |                           `--it does not--> read the log again, without the image
 *         `--there is none--> read the log from its newest checkpoint on --> the table
 *
 * - An image is loaded only if the previous process on this disk vouched for it. A rescue does not.
 * - The log confirms an image if it is undamaged, and has committed the very batch that the image names. Logs that share a batch are
 *   equal up to it, so the image is then what this log would have given.
 * - Every other image is deleted.
 * - A compacted batch discards the image and the table that precede it (R134). The table then comes from a later checkpoint.
 */

import type { StreamSizes } from '../../../database/schema/limits.ts';
import { CommittedStreams } from '../../../database/table/committed.ts';
import type { Index } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import type { Identity } from '../../../protocol/formats/identityRecord.ts';
import { type Task, wait } from '../../../protocol/task.ts';
import type { Disk, LogLines } from '../../ports.ts';
import { ImageFile, type ImageHeader, imageName, isImageName } from './imageFile.ts';

export interface TableRecoveryInput {
  readonly disk: Disk;
  readonly log: LogLines;
  readonly streamSizes?: StreamSizes;
}

export class TableRecovery {
  readonly #input: TableRecoveryInput;
  streams: CommittedStreams;
  /** The image files that the data directory had at the start. */
  #names: string[] = [];
  #hasLooked = false;
  #image: ImageHeader | null = null;
  /** Whether the log that has been read so far has the image's batch. */
  #isFound = false;
  /** The batches that wait until they are known to be committed. */
  readonly #uncommitted: Batch[] = [];

  constructor(input: TableRecoveryInput) {
    this.#input = input;
    this.streams = new CommittedStreams(input.streamSizes);
  }

  /** Loads the newest usable image among these files. There are two if the node stopped while it wrote one. It does so only once. */
  *loadImage(names: readonly string[], identity: Identity): Task {
    if (this.#hasLooked) return;
    this.#hasLooked = true;
    this.#names = names.filter(isImageName);
    for (const name of this.#names.toSorted().reverse()) {
      const file = yield* ImageFile.open(this.#input.disk, name);
      const doubt = file ? yield* this.#load(name, file, identity) : 'it cannot be opened';
      file?.close();
      if (doubt === null) return;
      this.#logDropped(name, doubt);
    }
  }
  /** Returns why the file cannot be used, or null once it is loaded. */
  *#load(name: string, file: ImageFile, identity: Identity): Task<string | null> {
    const header = yield* file.readHeader();
    if (!header || imageName(header.batch.index) !== name) return 'it is unfinished, damaged or from another release';
    if (header.clusterId !== identity.clusterId || header.incarnation !== identity.incarnation)
      return 'it belongs to another log';
    if (header.boot !== identity.boot) return 'another process has used this folder since';
    if (identity.damaged) return 'the log is damaged';
    const table = yield* file.readTable(header);
    if (!table) return 'it is damaged';
    this.#image = header;
    this.streams.load(table, header.batch, header.bytesSinceCheckpoint);
    return null;
  }

  // ---------------------------------------------------------------------------------------------- reading the log

  /** `checkpoint` is where the newest known checkpoint starts, or 0. Returns the index from which batches must be added. */
  begin(checkpoint: Index): Index {
    if (this.#image) return this.#image.batch.index;
    this.streams = new CommittedStreams(this.#input.streamSizes, checkpoint);
    return checkpoint;
  }
  add(batch: Batch): void {
    const named = this.#image?.batch;
    if (batch.type === 'compacted') this.#passCompacted(batch);
    else if (named && !this.#isFound)
      this.#isFound = batch.endIndex === named.index && batch.epoch === named.epoch && batch.crc === named.crc;
    else if ((batch.type === 'streams' || batch.type === 'config') && batch.baseIndex >= this.streams.knownFrom)
      this.#uncommitted.push(batch);
    else this.streams.bytesSinceCheckpoint += batch.bytes.length;
  }
  /** This need not wait for the commit. The batch is committed elsewhere, so nothing will replace it. */
  #passCompacted(batch: Batch): void {
    if (batch.endIndex < (this.#image?.batch.index ?? this.streams.knownFrom)) return;
    if (this.#image) this.#logDropped(imageName(this.#image.batch.index), 'the log has been compacted beyond it');
    this.#image = null;
    this.#uncommitted.length = 0;
    this.streams = this.streams.after(batch);
  }
  cutAfter(index: Index): void {
    while ((this.#uncommitted.at(-1)?.endIndex ?? 0) > index) this.#uncommitted.pop();
    if (this.#image && index < this.#image.batch.index) this.#isFound = false;
  }
  commitTo(commit: Index): void {
    while ((this.#uncommitted[0]?.endIndex ?? Number.POSITIVE_INFINITY) <= commit)
      this.streams.commit(this.#uncommitted.shift() as Batch);
  }
  /** The whole log was replaced (R34). An image stays loaded, because its batch may still come. */
  beginAnew(): void {
    this.#uncommitted.length = 0;
    this.#isFound = false;
    if (!this.#image) this.streams = new CommittedStreams(this.#input.streamSizes, this.streams.knownFrom);
  }

  /** Call this when the log has been read. If it returns false, the image has been dropped, and the log must be read again. */
  confirm(commit: Index, isDamaged: boolean): boolean {
    if (!this.#image) return true;
    const { index } = this.#image.batch;
    if (this.#isFound && index <= commit && !isDamaged) return true;
    this.#logDropped(imageName(index), isDamaged ? 'the log is damaged' : 'the log has not committed its last batch');
    this.#image = null;
    this.beginAnew();
    return false;
  }

  /** Vouches for the image in the name of this boot, and deletes all others. Returns the index that the image names, or null. */
  *settle(boot: number): Task<Index | null> {
    const { disk, log } = this.#input;
    const image = this.#image;
    const kept = image && imageName(image.batch.index);
    for (const name of this.#names) if (name !== kept) yield* wait((done) => disk.remove(name, () => done()));
    if (!image || !kept) return null;
    // If this fails, the next start drops the image.
    const file = yield* ImageFile.open(disk, kept);
    if (file) yield* file.writeHeader({ ...image, boot });
    file?.close();
    const fields = { index: image.batch.index, replayed_bytes: this.streams.bytesSinceImage };
    log.write('info', 'image_loaded', 'loaded the stream table from its image', fields);
    return image.batch.index;
  }

  #logDropped(file: string, why: string): void {
    this.#input.log.write('info', 'image_dropped', `an image of the stream table is not used: ${why}`, { file });
  }
}
