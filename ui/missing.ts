/** The log has no messages in this range: it is a gap left by a rescue, or lies before the start of the log. */
export class Missing extends Error {
  /** The last id before the gap (0 if there is none), and the first id after it. */
  readonly before: number;
  readonly behind: number;

  constructor(before: number, behind: number) {
    super(`messages ${before + 1} to ${behind - 1} are missing`);
    this.before = before;
    this.behind = behind;
  }
}
