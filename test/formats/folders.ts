/** The saved folders in `test/formats/`, in which every file is compressed. */
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';

export const folderOf = (format: number): string => join(import.meta.dirname, `../../test/formats/${format}`);

export const unpacked = (path: string): Buffer => gunzipSync(readFileSync(`${path}.gz`));

/** The files below a folder, except for locks and temporary files, whose names start with a dot. */
export const filesIn = (folder: string): string[] =>
  readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter(
    (name) => !name.startsWith('.') && statSync(join(folder, name)).isFile(),
  );

function write(path: string, bytes: Buffer): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, bytes);
}

export function packFolder(from: string, to: string): void {
  for (const name of filesIn(from))
    write(join(to, `${name}.gz`), gzipSync(readFileSync(join(from, name)), { level: 9 }));
}

export function unpackFolder(from: string, to: string): void {
  for (const name of filesIn(from).map((packed) => packed.replace(/\.gz$/, '')))
    write(join(to, name), unpacked(join(from, name)));
}
