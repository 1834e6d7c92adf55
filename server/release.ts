/** The version of this program. */
import { readFileSync } from 'node:fs';

/** The path is relative to the built file, which is one directory deeper than its source. */
const packageFile = new URL('../../package.json', import.meta.url);
export const { version: release } = JSON.parse(readFileSync(packageFile, 'utf8')) as { readonly version: string };
