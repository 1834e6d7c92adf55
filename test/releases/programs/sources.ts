/** The files of a release as a graph of statements, which shows what a test depends on. Pure. */
import { posix } from 'node:path';
import { isTest, type Statement, statementsOf } from './statements.ts';

/** The text of each file, by its path in the release. */
export type Files = Readonly<Record<string, string>>;

/** What a statement depends on, directly or through other statements. */
export interface Dependencies {
  /** Includes the statement itself. */
  readonly statements: Set<Statement>;
  /** What it imports from outside these files, as in `distributed-log/client#connect`. */
  readonly imports: Set<string>;
}

export const isTestFile = (path: string): boolean => /^test\/.*\.test\.ts$/.test(path);

export class Sources {
  readonly modules: ReadonlyMap<string, readonly Statement[]>;

  constructor(files: Files) {
    const modules = Object.entries(files).filter(([path]) => path.endsWith('.ts'));
    this.modules = new Map(modules.map(([path, text]) => [path, statementsOf(text)]));
  }

  testsIn(path: string): Statement[] {
    return isTestFile(path) ? (this.modules.get(path) ?? []).filter(isTest) : [];
  }

  dependenciesOf(path: string, statement: Statement): Dependencies {
    return this.#addStatement(path, statement, { statements: new Set(), imports: new Set() });
  }

  dependenciesOfName(path: string, name: string): Dependencies {
    return this.#addName(path, name, { statements: new Set(), imports: new Set() });
  }

  #addStatement(path: string, statement: Statement, found: Dependencies): Dependencies {
    if (found.statements.has(statement)) return found;
    found.statements.add(statement);
    for (const name of statement.mentions) this.#addName(path, name, found);
    return found;
  }

  #addName(path: string, name: string, found: Dependencies): Dependencies {
    for (const statement of this.modules.get(path) ?? []) {
      if (name === '*' || statement.declares.includes(name)) this.#addStatement(path, statement, found);
      const { from, bindings } = statement;
      const binding = bindings.find(({ local }) => local === name);
      if (from === undefined || binding === undefined) continue;
      if (from.startsWith('.')) this.#addName(posix.join(posix.dirname(path), from), binding.imported, found);
      else found.imports.add(`${from}#${binding.imported}`);
    }
    return found;
  }
}
