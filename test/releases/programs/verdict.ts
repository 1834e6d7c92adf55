/** Compares the failures of a release's programs with those that exceptions.ts expects. Pure. */
import type { Exception } from './exceptions.ts';

export interface Failure {
  /** The name of a test, or the path of a program or of a file that did not compile or run. */
  readonly name: string;
  readonly message: string;
}

/** What one test file or program did. */
export interface Outcome {
  readonly passed: number;
  readonly failures: readonly Failure[];
}

const covers = ({ name, failure }: Exception, found: Failure): boolean =>
  name === found.name && (failure === 'hangs' ? /the test hangs/ : failure).test(found.message);

/** Describes each failure that no exception covers, and each exception that covers no failure. */
export function problemsOf(failures: readonly Failure[], exceptions: readonly Exception[]): string[] {
  const unexpected = failures.filter((failure) => !exceptions.some((exception) => covers(exception, failure)));
  const unneeded = exceptions.filter(
    (exception) => !exception.isIntermittent && !failures.some((failure) => covers(exception, failure)),
  );
  return [
    ...unexpected.map(({ name, message }) => `"${name}" no longer works:\n${message}`),
    ...unneeded.map(
      ({ name, failure }) => `"${name}" no longer fails as listed (${failure}); remove it from exceptions.ts`,
    ),
  ];
}
