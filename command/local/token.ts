/**
 * `distributed-log token NAME --may RIGHTS`: creates a token, and its line for the nodes' tokens file.
 *
 * The token itself is printed once, to standard output, and is never stored.
 */
import { appendFileSync, existsSync } from 'node:fs';
import { nameAccepted, namePattern } from '../../api/names.ts';
import { rights } from '../../api/rights.ts';
import { formatGrant, makeToken, rightsAccepted, rightsIn, tokensIn } from '../../http/auth/tokenFile.ts';
import { messageOf } from '../../server/messageOf.ts';
import { readTextFile } from '../../server/textFile.ts';
import { Arguments, reportFaults } from '../shared/arguments.ts';
import { called } from '../shared/called.ts';
import type { Command, Io } from '../shared/command.ts';
import { exitCodes } from '../shared/exitError.ts';

const name = `${called} token`;

export const token: Command = {
  summary: 'create a named token with its own rights, for a person or a program',
  help: `${name} NAME --may RIGHTS [--file FILE]

Prints a new token, which is shown only once. For nodes to accept it, add its line to their TOKENS_FILE, or to their variable TOKENS.

  --may RIGHTS          one or more of ${rights.join(', ')}, separated by commas, or of these:
                          read:PREFIX, write:PREFIX   only the streams whose names begin with PREFIX, such as orders/ or orders-*
                          read=NAME, write=NAME       only this stream; write=dead/GROUP opens one consumer group
                          key:PREFIX/                 reserves the idempotency keys that begin with PREFIX/
                          no-fork                     may fork only the streams that it may write
  --file FILE           append the line to this file instead of printing it
  --json                print JSON: {"name":"anna","may":["read"],"token":"…","line":"…"}`,
  run: async (args, io) => {
    const given = new Arguments(args, {
      flags: ['json'],
      values: ['may', 'file'],
      files: [0, Number.POSITIVE_INFINITY],
    });
    const [who = '', ...more] = given.files;
    const may = rightsIn(given.text('may') ?? '');
    if (!namePattern.test(who) || more.length > 0)
      given.faults.push(`NAME: ${[who, ...more].join(' ') || '(nothing given)'}; accepted: ${nameAccepted}`);
    if (may === undefined)
      given.faults.push(`--may: ${given.text('may') ?? '(nothing given)'}; accepted: ${rightsAccepted}`);
    if (given.faults.length > 0 || may === undefined) return reportFaults(name, given.faults, io.stderr);
    const { token, line } = makeToken(who, may);
    const file = given.text('file');
    let where = `On each node, add this line to the file named by TOKENS_FILE, or to the variable TOKENS:\n${line}`;
    if (file !== undefined) {
      try {
        where = `Its line was added to ${file}, which each node needs as TOKENS_FILE.${add(line, who, file)}`;
      } catch (error) {
        io.stderr.write(`No token was created. ${file}: ${messageOf(error)}\n`);
        return exitCodes.failed;
      }
    }
    const error = await print(
      io,
      given.has('json') ? JSON.stringify({ name: who, may: may.map(formatGrant), token, line }) : token,
    );
    if (error) {
      const toDo = file === undefined ? '' : ` Remove the last line of ${file}, and run the command again.`;
      io.stderr.write(`The token could not be shown, and is lost: ${messageOf(error)}.${toDo}\n`);
      return exitCodes.failed;
    }
    io.stderr.write(`This token will not be shown again. ${where}\n`);
    return exitCodes.done;
  },
};

const print = ({ stdout }: Io, line: string): Promise<Error | null | undefined> =>
  new Promise((resolve) => stdout.once('error', resolve).write(`${line}\n`, resolve));

/** Appends the line, after checking that the file is valid. Returns a note if the name already has a token. */
function add(line: string, who: string, file: string): string {
  const text = existsSync(file) ? readTextFile(file) : '';
  const isKnown = tokensIn(text).some(({ name: other }) => other === who);
  appendFileSync(file, `${text === '' || /[\r\n]$/.test(text) ? '' : '\n'}${line}\n`);
  return isKnown ? ` ${who} already has a token in that file: remove its line once it is no longer in use.` : '';
}
