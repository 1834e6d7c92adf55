/** Provides the values of secrets just as they are stored in Secret Manager. They are generated, read from a file or typed in. */
import { randomBytes } from 'node:crypto';
import { tokensIn } from '../../http/auth/tokenFile.ts';
import type { Options } from './options.ts';
import type { Secrets } from './run.ts';
import { Stop, type World } from './world.ts';

const made = (): string => randomBytes(32).toString('hex');
/** The tokens that a node accepts (server/config.ts). Shorter ones could be guessed. */
const tokenPattern = /^[\x21-\x7e]{16,512}$/;

function checked(token: string, from: string): string {
  if (tokenPattern.test(token)) return token;
  throw new Stop(`${from} is not accepted: 16 to 512 printable characters, no spaces`);
}

export const secretsOf = (world: World, { access }: Options): Secrets => {
  return async (which) => {
    if (which === 'cluster') return made();
    if (access.tokenFile !== null) return checked(tokenIn(world, access.tokenFile), `the token in ${access.tokenFile}`);
    const typed = await world.ask('API token for all clients (leave empty to generate one):', true);
    return typed ? checked(typed, 'this token') : made();
  };
};

/** Reads and validates the token file. `deploy` calls this before it creates anything. */
export function tokenIn(world: World, path: string): string {
  try {
    return checked(world.read(path).trim(), `the token in ${path}`);
  } catch (error) {
    if (error instanceof Stop) throw error;
    throw new Stop(`--api-token-file: ${error instanceof Error ? error.message : String(error)}`);
  }
}

/** Reads a named tokens file, and checks that the nodes will accept it. */
export function namedTokensIn(world: World, path: string): string {
  try {
    const text = world.read(path);
    tokensIn(text);
    return text;
  } catch (error) {
    throw new Stop(`--tokens: ${path}: ${error instanceof Error ? error.message : String(error)}`);
  }
}
