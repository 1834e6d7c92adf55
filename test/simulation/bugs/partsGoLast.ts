/** The parts of a divided run wait behind all others (R10e): the next run of their stream is appended before them. */
import * as real from '../../../actors/pipeline/submissions.ts';

export * from '../../../actors/pipeline/submissions.ts';

export class Submissions extends real.Submissions {
  override putBack(submissions: readonly real.Submission[]): void {
    const isPart = ({ write }: real.Submission): boolean => write.key !== undefined;
    super.putBack(submissions.filter((one) => !isPart(one)));
    for (const part of submissions.filter(isPart)) this.add(part);
  }
}
