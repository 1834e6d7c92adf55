/** Runs the outbox of docs/guides/recipes.md against a real Postgres, and interrupts it before and after each of its steps. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { PGlite, type Transaction } from '@electric-sql/pglite';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Log, Queue } from '../../client/node.ts';
import { type TestLog, testLog } from '../../testing/index.ts';
import { filesIn } from '../support/manual.ts';

const root = join(import.meta.dirname, '../../');
const dayMs = 86_400_000;

type Database = Pick<PGlite, 'query' | 'transaction'>;
interface Recipe {
  readonly schema: string;
  welcomesOf(log: Log): Queue<{ to: string }, unknown>;
  signUp(db: Database, email: string): Promise<void>;
  relay(db: Database, log: Log): Promise<void>;
}

/** Compiles the recipe strictly, as a file of a user's project, and loads it. */
async function loadRecipe(): Promise<Recipe> {
  const folder = mkdtempSync(join(tmpdir(), 'outbox-'));
  try {
    mkdirSync(join(folder, 'node_modules'));
    symlinkSync(root, join(folder, 'node_modules/distributed-log'));
    symlinkSync(join(root, 'node_modules/@electric-sql'), join(folder, 'node_modules/@electric-sql'));
    const files = filesIn('docs/guides/recipes.md', 'An outbox for data in SQL');
    writeFileSync(join(folder, 'outbox.mts'), files['outbox.ts'] ?? '');
    const compiler = join(root, 'node_modules/typescript/bin/tsc');
    const args = [compiler, '--strict', '--skipLibCheck', '--module', 'nodenext', 'outbox.mts'];
    const { status, stdout } = spawnSync(process.execPath, args, { cwd: folder, encoding: 'utf8' });
    assert.is(status, 0, stdout);
    return await import(pathToFileURL(join(folder, 'outbox.mjs')).href);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/**
 * Ends the recipe at a step. The recipe catches nothing, so this leaves what the death of its process would: it takes no further
 * step, and Postgres rolls back its open transaction.
 */
class Crash extends Error {}

/** Wraps a database so that it calls `at` before and after each statement. The recipe adds its jobs between two of these points. */
function watched(db: PGlite, at: (point: string) => void): Database {
  const queryOf =
    (target: Pick<Transaction, 'query'>): Transaction['query'] =>
    async <T>(sql: string, values?: unknown[]) => {
      at(`before ${sql}`);
      const result = await target.query<T>(sql, values);
      at(`after ${sql}`);
      return result;
    };
  return {
    query: queryOf(db),
    transaction: (body) => db.transaction((tx) => body({ ...tx, query: queryOf(tx) })),
  };
}

/** Resolves with whether the work was ended by a crash. */
const crashes = (work: Promise<unknown>): Promise<boolean> =>
  work.then(
    () => false,
    (error) => error instanceof Crash || Promise.reject(error),
  );

let recipe: Recipe;
let db: PGlite;
let log: TestLog;
/** One address for each run of the handler. */
const welcomed: string[] = [];
const runsFor = (email: string): number => welcomed.filter((to) => to === email).length;
const settle = (ms: number): Promise<void> => log.advance(ms, { handlerWaitMs: Number.POSITIVE_INFINITY });

const Outbox = suite('the recipe for an outbox');

Outbox.before(async () => {
  [db, log, recipe] = await Promise.all([PGlite.create(), testLog({ onHandlerError: 'reject' }), loadRecipe()]);
  await db.exec(recipe.schema);
  recipe.welcomesOf(log).work(({ value }) => void welcomed.push(value.to));
});

Outbox.after(async () => {
  await Promise.all([db.close(), log.close()]);
});

Outbox('runs one job for a committed user and none for any other, wherever the process crashes', async () => {
  const outcomes: number[] = [];
  for (let crashAt = 0, hasCrashed = true; hasCrashed; crashAt++) {
    const email = `user-${crashAt}@example.com`;
    let points = 0;
    const doomed = watched(db, (point) => {
      if (points++ === crashAt) throw new Crash(point);
    });
    hasCrashed = await crashes(recipe.signUp(doomed, email).then(() => recipe.relay(doomed, log)));

    await settle(0); // A job that was added has finished before the next relay starts.
    await recipe.relay(db, log);
    await settle(0);
    const { rows } = await db.query('SELECT FROM users WHERE email = $1', [email]);
    assert.is(runsFor(email), rows.length, `after a crash at point ${crashAt}`);
    outcomes.push(rows.length);
  }
  assert.equal(outcomes, [0, 0, 0, 0, 1, 1, 1, 1, 1, 1, 1]);
  assert.equal((await db.query('SELECT FROM outbox')).rows, []);
});

Outbox('runs each job once if two relays work through several batches at the same time', async () => {
  const emails = Array.from({ length: 120 }, (_, i) => `crowd-${i}@example.com`);
  for (const email of emails) await recipe.signUp(db, email);
  await Promise.all([recipe.relay(db, log), recipe.relay(db, log)]);
  await settle(0);
  assert.equal(welcomed.filter((to) => to.startsWith('crowd-')).sort(), emails.sort());
});

Outbox('recognizes a row that was left behind for the week that the guide states, and no longer', async () => {
  const email = 'late@example.com';
  const neverDeleting = watched(db, (point) => {
    if (point.startsWith('before DELETE')) throw new Crash(point);
  });
  await recipe.signUp(db, email);
  const runs: number[] = [];
  for (const days of [0, 6, 2]) {
    await settle(days * dayMs);
    assert.ok(await crashes(recipe.relay(neverDeleting, log)));
    await settle(0);
    runs.push(runsFor(email));
  }
  assert.equal(runs, [1, 1, 2]);
});

Outbox.run();
