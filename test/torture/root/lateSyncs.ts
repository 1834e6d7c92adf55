/**
 * Preloaded into a node (`node --import`) to split each write in two: a write to the page cache, then a separate fdatasync. The
 * node gets its callback only after both.
 *
 * The node's guarantees stay the same, but a power cut can now land between the two steps. With O_DSYNC both happen inside the
 * kernel, where a test cannot interrupt them, although a real power cut can.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

type Done = (error: NodeJS.ErrnoException | null, bytes: number) => void;

const { open, writev, fdatasync } = fs;
const changed: { open: unknown; writev: unknown } = fs;

changed.open = (
  path: fs.PathLike,
  flags: fs.OpenMode,
  mode: fs.Mode,
  done: (error: Error | null, fd: number) => void,
) => open(path, typeof flags === 'number' ? flags & ~fs.constants.O_DSYNC : flags, mode, done);

changed.writev = (fd: number, parts: NodeJS.ArrayBufferView[], at: number, done: Done) =>
  writev(fd, parts, at, (error, bytes) => {
    if (error) done(error, bytes);
    else fdatasync(fd, (failure) => done(failure, bytes));
  });

syncBuiltinESMExports();
