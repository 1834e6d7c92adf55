/** A compacted file takes the place of the old ones before it is durable (R139). A power cut then destroys committed entries. */
import type { Disk, DiskFile } from '../../../actors/ports.ts';
import * as real from '../../../actors/store/segments/rewriting.ts';

export * from '../../../actors/store/segments/rewriting.ts';

const unsynced = (file: DiskFile): DiskFile => ({
  ...file,
  write: (offset, parts, done) => {
    file.write(offset, parts, () => undefined);
    done({ ok: true, value: undefined });
  },
});

export const rewrite: typeof real.rewrite = (log, ...others) => {
  const create: Disk['create'] = (name, bytes, done) =>
    log.disk.create(name, bytes, (outcome) =>
      done(outcome.ok ? { ok: true, value: unsynced(outcome.value) } : outcome),
    );
  return real.rewrite({ ...log, disk: { ...log.disk, create } }, ...others);
};
